import assert from "node:assert/strict";
import {
  type ProxyReport,
  unsyncedFamilies,
} from "../../../../../../provider/run/cluster/network/proxy-sync";

const [start, failedAt, later] = ["13:04:49.046692098", "13:04:49.213935001", "13:05:19.5"];

function logged(message: string): string {
  return `2027-01-01T${failedAt}Z stderr F I0101 13:04:49.213935       1 proxier.go:1143] ${message}\n`;
}

function livez(time: string, healthy = true): ProxyReport["livez"] {
  const lastUpdated = `2027-01-01T${time}Z`;
  const status = { IPv4: { lastUpdated, healthy }, IPv6: { lastUpdated, healthy: true } };
  return { status: healthy ? 200 : 503, body: JSON.stringify({ lastUpdated, healthy, status }) };
}

const healthy = { log: logged('"Caches are synced"'), livez: livez(later) };
const failing = {
  log: logged('"Sync failed" ipFamily="IPv4" retryingTime="30s"'),
  livez: livez(start),
};
const unreadable = { log: undefined, livez: undefined };

const rows: Record<string, [ProxyReport[], string[]]> = {
  "no pod": [[], []],
  "healthy pods": [[healthy, healthy], []],
  "pods that cannot be read": [[unreadable], []],
  "a failed first sync in every pod": [[failing, failing], ["IPv4"]],
  "a failed sync in one of two pods": [[failing, healthy], []],
  "a failed sync in the only pod that can be read": [[failing, unreadable], ["IPv4"]],
  "a failed sync with a later success": [[{ ...failing, livez: livez(later) }], []],
  "a failed sync behind a firewall": [[{ ...failing, livez: undefined }], ["IPv4"]],
  "a failure of IPv6": [[{ ...failing, log: logged('"Sync failed" ipFamily="IPv6"') }], ["IPv6"]],
  "a failure in ipvs mode": [
    [{ ...failing, log: logged('"Failed to execute iptables-restore"') }],
    ["IPv4"],
  ],
  "one pod that reports itself unhealthy": [
    [healthy, { ...healthy, livez: livez(start, false) }],
    ["IPv4"],
  ],
  "an unhealthy older version": [
    [{ ...healthy, livez: { status: 503, body: '{"lastUpdated": ""}' } }],
    ["IPv4"],
  ],
  "a 503 of the API server": [
    [{ ...healthy, livez: { status: 503, body: '{"kind":"Status"}' } }],
    [],
  ],
};

describe("unsyncedFamilies", () => {
  for (const [title, [reports, families]] of Object.entries(rows))
    it(`returns [${families.join()}] for ${title}`, () => {
      assert.deepEqual(unsyncedFamilies(reports), families);
    });
});
