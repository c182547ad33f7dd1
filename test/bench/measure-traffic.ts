import { type Traffic, trafficPerNode } from "../simulation/traffic";
import { ratio, type Table } from "./table";

/** Counts, so the figures are the same on every machine. */
export async function measureTraffic(): Promise<readonly Table[]> {
  const [small, large] = [await trafficPerNode(10), await trafficPerNode(100)];
  const unwatched = await trafficPerNode(10, { mayWatch: false });
  const row = (title: string, figure: keyof Traffic): readonly string[] => [
    title,
    ...[unwatched, small, large].map((each) => each[figure].toFixed(0)),
    ratio(large[figure], small[figure], 1.3),
  ];
  return [
    {
      title: "Traffic per node of one Talos hop, with 12 pods per worker",
      columns: ["", "3+10 without watch", "3+10", "3+100", "3+100 ÷ 3+10"],
      rows: [row("Kubernetes objects read", "objects"), row("Talos calls", "talosCalls")],
    },
  ];
}
