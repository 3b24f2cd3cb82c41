/** Fails the run if the reference lacks a name of the list that the tests hold to the built package. */
import { readFileSync } from "node:fs";
import { Application } from "typedoc";

const list = readFileSync(new URL("../test/fixtures/releases/public-api.txt", import.meta.url), "utf8");

/** @param {Application} application */
export function requirePublicNames(application) {
  application.on(Application.EVENT_VALIDATE_PROJECT, (project) => {
    const missing = Array.from(list.matchAll(/^(?:export|type) (\S+) (\w+)/gm))
      .filter(([, entry, name]) => project.getChildByName([entry, name]) === undefined)
      .map(([, entry, name]) => `${name} of ${entry}`);
    for (const name of new Set(missing)) application.logger.error(`the reference lacks ${name}`);
  });
}
