import {
  bytes,
  choice,
  each,
  type Fields,
  flag,
  integer,
  message,
  type Message,
  optionalInteger,
  text,
} from "./wire-format";

// The response fields that are read, by their numbers in simulator/proto/definitions. Loading generated message classes
// would add 80 ms of CPU time to every preview.

export type Version = Message<typeof version>;
export const version = {
  version: message(2, { tag: text(1) }),
  platform: message(3, { name: text(1), mode: text(2) }),
};

export type ServiceList = Message<typeof serviceList>;
export const serviceList = {
  services: each(
    message(2, {
      id: text(1),
      state: text(2),
      events: message(3, {
        events: each(message(1, { msg: text(1), ts: message(3, { seconds: integer(1) }) })),
      }),
      health: message(4, { unknown: flag(1), healthy: flag(2) }),
    }),
  ),
};

export type EtcdStatus = Message<typeof etcdStatus>;
export const etcdStatus = {
  memberStatus: message(2, {
    protocolVersion: text(1),
    dbSize: integer(2),
    leader: integer(4),
    raftIndex: integer(5),
    raftTerm: integer(6),
    raftAppliedIndex: integer(7),
    errors: each(text(8)),
    isLearner: flag(9),
    memberId: integer(10),
  }),
};

export type EtcdMembers = Message<typeof etcdMembers>;
export const etcdMembers = {
  members: each(
    message(3, { id: integer(2), hostname: text(3), peerUrls: each(text(4)), isLearner: flag(6) }),
  ),
};

export type EtcdAlarms = Message<typeof etcdAlarms>;
export const etcdAlarms = {
  memberAlarms: each(message(2, { memberId: integer(1), alarm: choice(2) })),
};

export const image = { name: text(2) };

export const containers = {
  containers: each(message(2, { id: text(2), image: text(3), status: text(5) })),
};

export const file = { error: text(7), name: text(9) };

export const mounts = {
  mounts: each(message(2, { source: text(1), available: integer(3), path: text(4) })),
};

export const installProgress = {
  progress: message(1, { output: text(1), exitCode: optionalInteger(2) }),
};

/** A chunk of a file. */
export const data = { bytes: bytes(2) };

export const resourceResponse = {
  resource: message(1, {
    metadata: message(1, { id: text(3), version: text(4) }),
    spec: message(2, { yamlSpec: text(2) }),
  }),
};

/** A response with one message per queried node. */
export function ofEachNode<Shape extends Fields>(fields: Shape) {
  return { messages: each(message(1, fields)) };
}
