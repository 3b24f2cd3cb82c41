/** Repeats a question about the cluster's present while a component is shown. An old answer to it is worth nothing. */
import { type Known, unknown } from "../../history/known.ts";
import { useReply } from "../widgets/reply.tsx";
import { hello, isLive, lacks } from "./model.ts";

export function usePolled<T>(name: string, pauseMs = 1000): Known<T> {
  // A recording, the past, and an inspector without a client cannot ask the cluster.
  const isAvailable = isLive.value && hello.value.commands.includes(name);
  const reply = useReply<T>(name, isAvailable && lacks.value === "" ? {} : null, { pauseMs });
  return isAvailable ? reply : unknown("outside the live view of a cluster");
}
