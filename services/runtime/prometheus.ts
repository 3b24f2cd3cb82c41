/** Formats gauges, counters and histograms in the Prometheus text format. */

/** Upper bounds of the buckets, in seconds. */
const bounds = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];

export class Histogram {
  readonly #counts = [...bounds, Infinity].map(() => 0);
  #sum = 0;

  add(ms: number): void {
    const seconds = ms / 1000;
    let at = 0;
    while (seconds > (bounds[at] ?? Infinity)) at += 1;
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
    this.#sum += seconds;
  }

  format(name: string, help: string): string {
    let count = 0;
    const buckets = this.#counts.map((one, at) => {
      count += one;
      return `${name}_bucket{le="${bounds[at] ?? "+Inf"}"} ${count}\n`;
    });
    return `${header(name, "histogram", help)}${buckets.join("")}${name}_sum ${this.#sum}\n${name}_count ${count}\n`;
  }
}

export function header(name: string, type: string, help: string): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
}

export function gauge(name: string, help: string, value: number): string {
  return `${header(name, "gauge", help)}${name} ${value}\n`;
}

export function counter(name: string, help: string, value: number): string {
  return `${header(name, "counter", help)}${name} ${value}\n`;
}
