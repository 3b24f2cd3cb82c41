/** The calls that report on an ensemble's quorum. Source: riak_ensemble `ping_quorum`, `check_quorum`, `count_quorum`, `stable_views`. */
import { nodeOf } from "#protocol/identifiers";
import type { QuorateClient } from "../types/public-types.ts";
import { checkName } from "../rpc/arguments.ts";
import { hasStableViews } from "./cluster-view.ts";
import { commandOf, throwFailure } from "../rpc/command.ts";
import type { Requests } from "../rpc/requests.ts";
import type { Discovery } from "../rpc/discovery/discovery.ts";

type QuorumCalls = Pick<QuorateClient, "pingQuorum" | "checkQuorum" | "countQuorum" | "stableViews">;

export function quorumCalls(requests: Requests, discovery: Discovery): QuorumCalls {
  return {
    pingQuorum: async (ensemble, call) => {
      checkName("the ensemble", ensemble);
      const command = commandOf(ensemble, "pingQuorum", "");
      return requests.call(command, call, (response, leader) => {
        throwFailure(response, command);
        return { leader: response.leader === "" ? leader.node : nodeOf(response.leader), epoch: response.epoch };
      });
    },
    checkQuorum: async (ensemble, call) => {
      checkName("the ensemble", ensemble);
      const command = commandOf(ensemble, "checkQuorum", "");
      return requests.call(command, call, (response) => {
        if (response.code === "UNAVAILABLE") return false;
        throwFailure(response, command);
        return true;
      });
    },
    countQuorum: async (ensemble, call) => {
      checkName("the ensemble", ensemble);
      const command = commandOf(ensemble, "countQuorum", "");
      return requests.call(command, call, (response) => {
        if (response.code === "UNAVAILABLE") return 0;
        throwFailure(response, command);
        return Number(new TextDecoder().decode(response.value ?? new Uint8Array(0)));
      });
    },
    stableViews: async (ensemble, call) => {
      checkName("the ensemble", ensemble);
      return hasStableViews(discovery, ensemble, call);
    },
  };
}
