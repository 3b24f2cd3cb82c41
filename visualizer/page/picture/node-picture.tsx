/** Draws the nodes around NATS: who leads, who is out, their messages, and the count of votes. */
import { useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { arrowHead } from "../../chart/arrow.ts";
import type { Point } from "../../chart/drawing.ts";
import { distance } from "../../chart/geometry.ts";
import { isRunning, listText } from "../../cluster/faults.ts";
import { theClient } from "../../cluster/traffic.ts";
import type { Tally } from "../../episodes/tally.ts";
import { flightMs, isHeld, position, replayed } from "../replay/replay.ts";
import { hello, isLive } from "../state/model.ts";
import { colourOf } from "../widgets/palette.ts";
import { Term, useTip } from "../widgets/tooltip.tsx";
import { cast, type CastNode, type Flight } from "./cast.ts";
import { lastCall, LiveTraffic } from "./live-traffic.tsx";
import { openedNode } from "./node-pane.tsx";
import { along, routeOf, seatingOf } from "./seating.ts";

const placed = ({ x, y }: Point) => ({ left: `${x}px`, top: `${y}px` });

export function NodePicture() {
  const { omitted, tally } = cast.value;
  return (
    <div
      class="picture"
      role="group"
      aria-label="The nodes and their messages"
      style={{ "--flight": `${flightMs.value}ms` }}
    >
      <Network />
      <div class="votes">
        {tally !== undefined && <Votes {...tally} />}
        {omitted > 0 && <p class="hint">{`${omitted} more in the table`}</p>}
      </div>
    </div>
  );
}

function Network() {
  const element = useRef<HTMLDivElement>(null);
  const size = useSignal({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => (size.value = entry?.contentRect ?? size.peek()));
    if (element.current !== null) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  const { nodes, flights } = cast.value;
  if (nodes.length === 0 || size.value.width === 0) return <div class="network-view" ref={element} />;
  const isNow = replayed.value === null && isLive.value && hello.value.mode === "live";
  const names = [theClient, ...nodes.map(({ name }) => name)];
  const seating = seatingOf(size.value, names.length);
  const { hub, radius } = seating;
  const seatOf = (name: string): Point => seating.seats[names.indexOf(name)] ?? hub;
  const isUpper = (name: string): boolean => seatOf(name).y < hub.y - radius;
  const routes = flights
    .filter(({ to }) => names.includes(to))
    .sort((a, b) => Number(b.isLost) - Number(a.isLost))
    .map((flight) => ({
      flight,
      key: `${position.value} ${flight.kind} ${flight.to} ${flight.isLost}`,
      ways: flight.from.map((from) => routeOf(seating, seatOf(from), seatOf(flight.to))),
    }));
  return (
    <div class="network-view" ref={element} style={{ "--size": `${2 * radius}px` }}>
      <svg aria-hidden="true">
        {names.map((name) => (
          <Spoke key={name} hub={hub} seat={seatOf(name)} node={nodes.find((one) => one.name === name)} />
        ))}
        {routes.map(({ flight, key, ways }) => (
          <g key={key} class={`trail${marksOf(flight)}`}>
            {ways.map((way) => (
              <path pathLength={1} d={flight.isLost ? way.flight : way.trail} />
            ))}
            {!flight.isLost && <path class="point" d={arrowHead(ways[0]!.tip)} />}
          </g>
        ))}
      </svg>
      {isNow && <LiveTraffic hub={hub} seats={new Map(names.map((name) => [name, seatOf(name)]))} />}
      <span class="disc hub" style={placed(hub)}>
        {hello.value.subjects === undefined ? "bus" : "NATS"}
      </span>
      <span class="disc client" style={placed(seatOf(theClient))}>
        client
        {isNow && lastCall.value !== "" && (
          <span class={isUpper(theClient) ? "caption upper" : "caption"} title={lastCall.value} data-last-call>
            last call
            <code class="cut">{lastCall.value}</code>
          </span>
        )}
      </span>
      {nodes.map((node) => (
        <Member key={node.name} {...node} seat={seatOf(node.name)} isUpper={isUpper(node.name)} />
      ))}
      {routes.map(({ flight, key, ways }) => (
        <Packet key={key} flight={flight} path={ways[0]!.flight} />
      ))}
    </div>
  );
}

function marksOf({ isLost, isAnswer }: Flight): string {
  return `${isLost ? " missed" : ""}${isAnswer ? " answer" : ""}`;
}

function Spoke({ hub, seat, node }: Readonly<{ hub: Point; seat: Point; node: CastNode | undefined }>) {
  const condition = node?.condition ?? "live";
  const slash = (shift: number): string => {
    const middle = distance(hub, seat) / 2 + shift;
    const ends = [along(hub, seat, middle - 3, -9), along(hub, seat, middle + 3, 9)];
    return `M${ends.map(({ x, y }) => `${x} ${y}`).join("L")}`;
  };
  return (
    <>
      <path class={condition === "live" ? "spoke" : "spoke broken"} d={`M${hub.x} ${hub.y}L${seat.x} ${seat.y}`} />
      {condition === "cut off" && <path class="severed" d={slash(-4) + slash(4)} />}
    </>
  );
}

interface MemberProps extends CastNode {
  readonly seat: Point;
  readonly isUpper: boolean;
}

function Member({ name, condition, state, keys, isActing, hasVoted, seat, isUpper }: MemberProps) {
  const leads = state === "leading" && isRunning(condition);
  const disc = {
    class: `disc c${colourOf(name)}${isActing ? " acting" : ""}${isRunning(condition) ? "" : " out"}`,
    style: placed(seat),
    title: replayed.value === null ? `What ${name} knows` : name,
    "data-seat": name,
    "data-condition": condition,
    "data-leads": leads,
    children: (
      <>
        {name.length <= 4 ? name : `…${name.slice(-3)}`}
        <span class={isUpper ? "caption upper" : "caption"}>
          <span>{`${leads ? "★ " : ""}${condition === "live" ? state : condition}`}</span>
          {keys !== "" && <span class="key-count">{keys}</span>}
        </span>
        {hasVoted && (
          <span class="ballot" role="img" aria-label="counted">
            ✓
          </span>
        )}
      </>
    ),
  };
  if (replayed.value !== null) return <div {...disc} />;
  const isOpen = openedNode.value === name;
  return (
    <button {...disc} type="button" aria-expanded={isOpen} onClick={() => (openedNode.value = isOpen ? "" : name)} />
  );
}

function Packet({ flight, path }: { readonly flight: Flight; readonly path: string }) {
  const { from, to, kind, subject, isLost } = flight;
  const way = `${kind} from ${listText(from)} to ${to}${isLost ? ", not received" : ""}`.replace(
    theClient,
    "the client",
  );
  const release = (): void => void (isHeld.value = false);
  useLayoutEffect(() => release, []);
  return (
    <span
      class={`packet${marksOf(flight)}`}
      style={{ offsetPath: `path("${path}")` }}
      data-packet={`${kind} ${to}`}
      {...useTip(
        `${way}\n${subject === "" ? "These nodes share one process, and use no NATS." : `NATS subject ${subject}`}`,
      )}
      onPointerMove={() => (isHeld.value = true)}
      onFocusIn={() => (isHeld.value = true)}
      onPointerOut={release}
      onFocusOut={release}
    >
      {`${isLost ? "× " : ""}${kind}`}
    </span>
  );
}

function Votes({ voters, of, needed, isMet, what }: Tally) {
  return (
    <div class={isMet ? "met" : undefined} data-votes={`${voters.length} of ${of}`}>
      <p class="cut">
        <strong>{`${voters.length} of ${of}`}</strong> {what}
      </p>
      <p class="meter" aria-hidden="true">
        {Array.from({ length: of }, (_, at) => (
          <span key={at} class={`${at < voters.length ? "cast" : ""}${at + 1 === needed ? " needed" : ""}`} />
        ))}
      </p>
      {replayed.value === null ? (
        <p class="hint put-rule">
          The leader copies each put to the others, and confirms it once a <Term name="quorum" />
          {` of ${needed} has it on disk.`}
        </p>
      ) : (
        <p class="hint">
          a <Term name="quorum" /> {isMet ? "is reached" : `needs ${needed}`}
        </p>
      )}
    </div>
  );
}
