import { Server, ServerCredentials } from "@grpc/grpc-js";
import { EngineService, type IEngineServer } from "@pulumi/pulumi/proto/engine_grpc_pb";
import type { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";

/** A Pulumi engine that records what is logged. */
export interface Engine {
  readonly address: string;
  readonly received: readonly LogRequest.AsObject[];
  stop(): void;
}

export function startEngine(): Promise<Engine> {
  const received: LogRequest.AsObject[] = [];
  const server = new Server();
  const implementation: Partial<IEngineServer> = {
    log: (call, done) => {
      received.push(call.request.toObject());
      done(null, new Empty());
    },
  };
  server.addService(EngineService, implementation as IEngineServer);
  return new Promise((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, port) => {
      if (error !== null) {
        reject(error);
        return;
      }
      resolve({
        address: `127.0.0.1:${String(port)}`,
        received,
        stop: () => {
          server.forceShutdown();
        },
      });
    });
  });
}
