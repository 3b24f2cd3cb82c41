/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * A group has the full names of its `tests` by file, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. CHANGELOG.md lists the correction.
 * - "break": the test uses something that has a row under the changelog's breaking changes.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 * - "speed": the test fails only on a slow machine.
 *
 * A test whose group has `when` may pass, and is excused only if its error matches.
 */
const groups = [
  {
    kind: "break",
    reason: "The tests use generated files of releases before 0.9.0, or share a folder with one that does.",
    tests: {
      "test/coverage/check-projects.e2e.test.ts": [
        "keeps a file of 0.5.0 current, and covers tables and classes of errors when it is written again",
      ],
      "test/coverage/check.e2e.test.ts": [
        "keeps a file of 0.4.0 with two timers of one id current, and corrects it when it is written again",
      ],
      "test/coverage/owners-file.e2e.test.ts": [
        "a file with the prose that 0.8.0 asserted stays current until it is forced",
        "tests and draws private children, and only warns of them beside the output of a release",
      ],
      "test/coverage/side-effects.e2e.test.ts": [
        "blocks the steps with which --check compares the file of a release",
        "blocks what a model's observe does, in the command and in the written test",
        "blocks them in the process of quorate inspect FILE",
      ],
    },
  },
  {
    kind: "break",
    reason:
      "`quorate/coverage` lacks the exports that no guide names, and `is` checks a collection that has changed in place.",
    tests: {
      "test/coverage/changes.sim.test.ts": [
        "the tests notice a change of > a field",
        "the tests notice a change of > a string field",
        "the tests notice a change of > a ratio",
        "the tests notice a change of > a sum that starts at 0",
        "the tests notice a change of > a list that starts empty",
        "the tests notice a change of > a bound",
        "the tests notice a change of > the rare side of a condition",
        "the tests notice a change of > a default",
        "the tests notice a change of > an arm",
        "the tests notice a change of > a case",
        "the tests notice a change of > an upper clamp",
        "the tests notice a change of > a lower clamp",
        "the tests notice a change of > a counter's limit",
        "the tests notice a change of > the branch behind a placeholder",
        "the tests notice a change of > the branch behind a guard on the context",
        "the tests notice a change of > the branch behind a guard on the outside",
        "reports a branch that no step takes, but no assertion and no check of the event's type",
        "reaches a game that needs two teams of distinct players, who all get ready",
      ],
      "test/coverage/live-conformance.e2e.test.ts": ["takes only steps that its charts take"],
      "test/coverage/reproduction.e2e.test.ts": [
        "lets a file of an earlier release omit a collection that changed in place, and nothing else",
        "does not count the steps that were cut from a test",
        "notices that the assignment of dismiss is dropped",
        "notices that the assignment of rename is dropped",
        "notices that the assignment of open is dropped",
        "tests a limit where it decides its guard",
      ],
      "test/coverage/emit/emit.e2e.test.ts": [
        "a file > is the same bytes for the same chart, from nothing and from itself",
        "a file > gives back the inputs of its tests, starts included",
        "a file > changes little when the chart changes little",
        "a file > says what it is, and names the command that makes it again",
        "a file > refuses a model whose surroundings react: that plan is for runPlan",
        "run by node:test > passes on the chart it was made from, and fails on a broken one",
      ],
      "test/coverage/project/folders.e2e.test.ts": ["--check starts vitest once, and blames only the file that fails"],
      "test/coverage/project/xstate-version.e2e.test.ts": [
        "has types that take the machines and actors of XState 5.13, and still check a model",
      ],
      "test/coverage/readable-files.test.ts": [
        "after is not shown in meta becomes is hidden from the user, 0 tests fail",
        "after Press a key in meta becomes Click a button, 0 tests fail",
        "after /help in meta becomes /, 1 tests fail",
        "after gap-2 in meta becomes gap-3, 1 tests fail",
        "a strict file asserts the prose too",
        "a constant is named after what sets it apart",
        "no constant is only numbered, and the file is current",
      ],
      "test/coverage/stubs.test.ts": [
        "does not stub a guard that reads a pure helper",
        "does not stub a guard that reads a pure method",
        "does not stub a guard that reads the class of a field",
        "does not stub a guard that reads a field that is missing",
        "does not stub a guard that reads a hash",
        "does not stub a guard that reads a variable that nothing changes",
        "does not stub a guard that reads a constant with the name of another function's variable",
        "does not stub a guard that reads Math through globalThis",
        "does not stub a guard that reads the state",
        "stubs a guard that reads the environment through a helper",
        "stubs a guard that reads a store",
        "stubs a guard that reads a service",
        "stubs a guard that reads the disk",
        "stubs a guard that reads a child",
      ],
      "test/coverage/true-figures.test.ts": [
        "the answers to 2 requests in a row are each matched by sender and id",
        "the answers to 4 requests in a row are each matched by sender and id",
        "an input that now replaces a constant through || needs a test",
        "an input that now replaces a constant through ?? needs a test",
        'for the model {"events":{"open":{"wrong":{"code":1}}}}, it is true that the figures are of those reached',
        'for the model {"events":{"open":{"right":{"code":7}}}}, it is false that the figures are of those reached',
        'for the model {"events":{"open":{"wrong":{"code":1}}},"unreachable":{"transition *":"nobody knows the code"}}, it is false that the figures are of those reached',
      ],
      "test/coverage/emit/html-report.test.ts": [
        "has a row for each operator, suite and surviving mutant",
        "lists equivalent mutants with their reasons, and has no table without rows",
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "Clearing the last rule leaves the cluster closed, also for the later tests of the file.",
    tests: {
      "test/cli/help-examples.e2e.test.ts": [
        "the examples of quorate ring read run",
        "the examples of quorate ring get run",
        "the examples of quorate ring put run",
        "the examples of quorate ring delete run",
        "the examples of quorate ring command run",
        "the examples of quorate ring keys run",
        "the examples of quorate shell run",
        "the examples of quorate bench run",
        "the examples of quorate verify run",
        "the examples of quorate actors list run",
        "the examples of quorate actors get run",
        "the examples of quorate actors history run",
        "the examples of quorate actors send run",
        "the examples of quorate actors retry run",
        "the examples of quorate actors skip run",
        "the examples of quorate actors delete run",
        "the examples of quorate actors drops run",
        "the examples of quorate actors acknowledge run",
        "the examples of quorate actors check run",
        "the examples of quorate actors metrics run",
      ],
      "test/system/access/rules.e2e.test.ts": [
        "are all there while there is no rule; then a user may do what its rule says, and others nothing",
      ],
    },
  },
  {
    kind: "internal",
    reason: "The tests wrap calls that a restore does not use, and leave their nodes stopped. A dump has the rules.",
    tests: {
      "test/cli/restore-targets.e2e.test.ts": [
        "an empty ensemble takes a restore, with every promise > after an interruption, with --continue",
        "a client that writes meanwhile > before the mark makes the restore withdraw",
        "a client that writes meanwhile > keeps its entry, and the restore says so",
        "a client that writes meanwhile > keeps its additions, and the restore says so",
        "a client that writes meanwhile > after an interruption loses no addition to --continue",
      ],
      "test/cli/commands/backup.e2e.test.ts": [
        "a restore that was interrupted goes on, and writes over nothing else",
        "the disk of a stopped node becomes such a file, too",
        "a restore bounds the bytes that it has in flight",
        "a backup that an editor has saved is restored",
        "a restore that 0.1.0 has left unfinished goes on",
        "a restore that fails in the middle says so, and so does a backup of its ensemble",
        "the root ensemble is not taken for damaged data",
        "a backup that outgrows its buffers shows one point in time, while a client writes",
        "kv clear deletes a prefix, and everything only on request",
        'a file without line ends after "" is refused',
        'a file without line ends after "{\\"quorate\\":\\"backup\\",\\"format\\":1}\\n" is refused',
        "access rules are saved and restored on request, and a restore says what it has left out",
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "Backups have the rules, half-restored data is closed, and refusals replace the warnings.",
    tests: {
      "test/system/procedures/backups.e2e.test.ts": [
        "An interrupted restore: --continue completes it",
        "The whole cluster is lost: only the writes since the backup are lost",
        "The whole cluster is lost: the application may call ensureEnsemble and watch before the restore",
        "With requireAccessRules: the operator's rule lets the restore write",
        "One disk is left, and no backup: the dump has what n1 had",
      ],
      "test/cli/backup-gaps.e2e.test.ts": [
        "access rules, and a ring that the user may not read, are named",
        "a dump names what only other nodes have",
      ],
      "test/services/client/backup.test.ts": [
        "a round trip > goes through a file, which is complete and closed when backup resolves",
        "a round trip > obeys access rules, and saves them only on request",
        "a round trip > restores the released file format-5/all.backup",
        'restore > refuses the options {"access":true}',
      ],
      "test/services/rpc/warnings.test.ts": [
        "atomic warns of guard: undefined",
        "transaction warns of guard: undefined",
        "access rules > the first rule ends a mirror, and clearing the last one opens the cluster",
        "access rules > the restore of a backup that has rules warns: true",
        "access rules > the restore of a backup that lacks its cluster's rules warns: true",
        "access rules > the restore of a backup that has rules that are not wanted warns: false",
        "access rules > the restore of a backup that had no rules warns: false",
        "access rules > the restore of a backup that may have had rules warns: false",
        "access rules > the command warns of that in words or in its report, unless it has --no-access",
      ],
    },
  },
  {
    kind: "break",
    reason: "Options that are declared for one machine do not fit another.",
    tests: {
      "test/actors/index-types.e2e.test.ts": ["tsc refuses the wrong functions of index-types.ts, and no other"],
    },
  },
  {
    kind: "wrong result",
    reason: "The command is killed before its lock expires, also while `quorate lock` stands still.",
    tests: {
      "test/system/acceptance/locks.e2e.test.ts": [
        "a command that has lost its lock is ended with all that it has started",
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "An undefined guard and surplus arguments are refused.",
    tests: {
      "test/services/features/locks/arguments.test.ts": [
        "a write with `guard: undefined` is applied, and warns once",
        "options in a place that takes none give a warning, and the arguments of `map` give none",
      ],
    },
  },
  {
    kind: "internal",
    reason: "The index has a seal, which is a further key and a further read.",
    tests: {
      "test/actors/index.test.ts": [
        "a search reads only its hits, and leaves out an actor that has lost the term meanwhile",
        "migrateAll adds, changes and removes an index, also for finished actors",
        "an index that throws fails the step",
        "an index that is async fails the step",
        "an index that returns a string fails the step",
        "an index that returns a missing term fails the step",
        "an index that returns half a surrogate pair fails the step",
        "an index that returns an empty term fails the step",
      ],
    },
  },
  {
    kind: "wrong result",
    reason:
      "The tests use `currentEffect()`, inline actions or `strict`, or expect no drops of a deletion, an early timer or a partial list.",
    tests: {
      "test/system/acceptance/actors.e2e.test.ts": [
        "three workers run 210 orders while workers and nodes are killed, paused and cut off",
      ],
      "test/actors/current-effect.test.ts": [
        "the bare form goes on working after its function has settled, and is reported once",
        "a plain actor inside an effect has no effect, and a wrong argument is reported",
        "a kind is told if its effect may have got the id of another kind's",
      ],
      "test/actors/dates.test.ts": ["check and migrateAll name an added timer whose delay is a plain function"],
      "test/actors/doubts.test.ts": [
        "a strict list of {} leaves out no actor of a renamed state",
        'a strict list of {"state":"unpaid"} leaves out no actor of a renamed state',
      ],
      "test/actors/invariants.test.ts": [
        "a step that is computed again after a conflict runs its inline action once, with a warning (A1, A6)",
      ],
      "test/actors/operations.test.ts": [
        "a restored backup has the timers, the receipts and the effect that was running, without its claim",
      ],
      "test/actors/policies.test.ts": [
        "an effect after a rollback of its actor has a new id, which release 0.3 computes too",
        "a promise is repeated under one id with growing pauses, and then takes onError",
        "a timeout aborts the attempt and frees its slot, and retryIf ends the attempts",
      ],
      "test/actors/calls/list.test.ts": [
        "a strict search after an added index is right or fails",
        "a strict search after a changed index is right or fails",
        "a strict search after a migration is right or fails",
        "a version that keeps the terms needs no migrateAll, and only its first strict search reads all actors",
      ],
      "test/actors/family/send-order.test.ts": ["a rehearsal runs no action and reports no error"],
      "test/actors/step/restore.test.ts": [
        'timers > an after of 5 ms to x that becomes {"5":"x","guessed":"y","dated":"y"} in version 1 leaves ["5 in 5","guessed in 7","dated in 9"]',
      ],
      "test/actors/storage/endings.test.ts": [
        "the deletion of an actor that is active keeps only its stops, and records no drop",
        "the deletion of an actor that is done keeps only its stops, and records no drop",
      ],
      "test/actors/storage/records.test.ts": [
        "writes the keys of a record's jobs, and deletes them and its history with it",
      ],
      "test/system/docs/approval.test.ts": ["a reviewer sees the waiting documents, until one of them is rejected"],
      "test/actors/children.test.ts": [
        "A7: a child machine > is deleted with its parent, which aborts the promise of a grandchild",
        "A7: a child machine > lists no drop if a worker stops it before `delete` reaches it",
      ],
      "test/actors/deployments.test.ts": [
        "edited inline logic that has begun is a mismatch, until migrate says what continues it",
        "list reports a newer actor, and yields the others",
        "list reports an actor in a state that newer code of the same version has added",
      ],
      "test/actors/effects.test.ts": [
        "A4: effects > run once each without faults, with three workers, and an actor's actions in their order",
        "A4: effects > run again with the same id when their worker dies or is cut off, and only one result counts",
        "A5: failing effects > an action is repeated with a backoff, and holds back only the later actions of its actor",
      ],
      "test/actors/failures.test.ts": ["an effect that hangs is failing, and retry begins it again"],
      "test/actors/steps.test.ts": [
        "the calls > start, send, get, list, history and delete",
        "A1: a step is stored whole or not at all > runs no action of a step whose commit has failed",
        "A6: an inline action > runs after the commit, reports its error, and causes one warning that names its state",
      ],
      "test/actors/storage/drops.test.ts": [
        "a promise of the actor that succeeds after its state was left is recorded",
        "a promise of the child that succeeds after its state was left is recorded",
        "a promise that fails after a dead worker has begun it is recorded",
        "an effect's events to its self arrive once over three attempts",
        "an effect's events to its parent arrive once over three attempts",
        "an effect's events to its parent after the end arrive once over three attempts",
        "an event that an effect sends through its actor's snapshot arrives once too",
      ],
    },
  },
  {
    kind: "wrong result",
    reason:
      "Ambiguous values and malformed versions are refused. The version number, a configuration's exit code and an ensemble's options differ.",
    tests: {
      "test/cli/program.test.ts": [
        "kv > takes the value {broken as JSON, or else as a string",
        "kv > carries out all six operations, and read repair",
        "kv > ends a wrong version with PRECONDITION_FAILED and exit code 1",
        "cluster status > prints a table for people",
        'cluster > ["create-ensemble","a","--members","n1,n2"] asks for createEnsemble a {"members":["n1","n2"],"backend":"kv","options":{}}, prints null as JSON and a sentence else',
        'node > makes no name of null in the cluster "shop" with {"members":["n1",null]}',
        'node > makes no name of null in the cluster "shop" with {"ensemble":{"a":null}}',
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "Input that needs a guess is refused, and a configuration has no `#` comments.",
    tests: {
      "test/cli/typed-input.e2e.test.ts": [
        "a configuration > has comments, trailing commas and durations: as it is",
        "a configuration > has comments, trailing commas and durations: with a BOM",
        "a configuration > has comments, trailing commas and durations: with CRLF",
        "a configuration > has comments, trailing commas and durations: with CR",
        "a configuration > has comments, trailing commas and durations: without the last newline",
        "a configuration > has comments, trailing commas and durations: with empty lines around it",
        "a configuration > has comments, trailing commas and durations: in UTF-16LE",
        "a configuration > has comments, trailing commas and durations: in UTF-16BE",
        "a configuration > has comments, trailing commas and durations: in UTF-16 without a BOM",
        'a value > {"a":1,} is stored as text with a warning, unless --type says what it is',
        "a value > {balance:10} is stored as text with a warning, unless --type says what it is",
        'a value > comes from a file: {"type":"Buffer","data":[255,254,0,0,1,0]}',
        'a value > comes from a file: {"type":"Buffer","data":[97,0]}',
        'a value > comes from a file: {"type":"Buffer","data":[31,139,8]}',
        "a value > gives a warning if bytes that may be binary are read as UTF-16",
        "a value > has exactly one source, and a dash is a dash",
        "a shell script > has comments and JSON: in UTF-16 without a BOM",
      ],
      "test/cli/commands/kv-commit.e2e.test.ts": ["reads CRLF in UTF-16LE"],
      "test/cli/kv-surprises.test.ts": [
        "put 1.10 warns of the number 1.1;",
        "put 1e3 warns of the number 1000;",
        "put 2.0 warns of the number 2;",
        "put v --ttl 60000 warns of milliseconds",
        "put v --ttl=60000 warns of milliseconds",
        "after a failure, stderr has only the error, which a script may parse",
      ],
      "test/cli/node-config.test.ts": [
        "a node whose data of format-2 is beside the file starts with a warning",
        "a node whose data of 580f914e is beside the file starts with a warning",
      ],
      "test/cli/json-output.test.ts": [
        "kv put demo lease held --ttl 30000 warns a person, and not a script",
        "kv put demo price 10.50 warns a person, and not a script",
        "an export of demo warns of the counters with its prefix",
        "an export of spread warns of the counters with its prefix",
        'an import of {"header":{"cluster_id":1}} from etcd says that it has found nothing',
        'an import of {"header":{"cluster_id":1,"kvs":[{"key":"YQ=="}]}} from etcd says that it has found nothing',
        'an import of {"kvs":[]} from etcd says that it has found nothing',
        "an import of {} from etcd says that it has found nothing",
      ],
      "test/gateway/write-back.test.ts": [
        "the date Sat, 28 Feb 2026 19:00:00 EST does not depend on the gateway's zone",
        "the date Sat Feb 28 17:00:00 PDT 2026 does not depend on the gateway's zone",
        "the date 2/28/2026, 4:00:00 PM PST does not depend on the gateway's zone",
        "the date March 2026 does not depend on the gateway's zone",
        "the date Sunday, 01-Mar-26 00:00:00 GMT does not depend on the gateway's zone",
        "the date 19:00 EST Feb 28, 2026 does not depend on the gateway's zone",
        "the unambiguous date 12/31/26 is the day that `Date.parse` gives, as in release 0.3.0",
        "the unambiguous date 1/13/99 is the day that `Date.parse` gives, as in release 0.3.0",
        "a date warns if only a comment names its zone",
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "The workers of the actors' acceptance test exit, because their machine has an inline action.",
    when: /(?:)/,
    tests: {
      unhandled: ["write EPIPE"],
    },
  },
  {
    kind: "break",
    reason: "Without a trusted lease, a worker's lists take one more round trip.",
    when: /expected 'paying' to be 'paid'/,
    tests: {
      "test/actors/worker/backlog-timeouts.sim.test.ts": [
        "a promise has all of its timeout but 25 round trips beside many messages, with its deadline in its own state and round trips of 4 ms",
        "a promise has all of its timeout but 25 round trips beside many messages, with its deadline in its own state and round trips of 10 ms",
        "a promise has all of its timeout but 25 round trips beside a loop of children, with its deadline in its own state and round trips of 4 ms",
        "a promise has all of its timeout but 25 round trips beside a loop of children, with its deadline in its own state and round trips of 10 ms",
        "a promise has all of its timeout but 25 round trips beside a timer behind a fan-out, with its deadline in its own state and round trips of 4 ms",
        "a promise has all of its timeout but 25 round trips beside a timer behind a fan-out, with its deadline in its own state and round trips of 10 ms",
      ],
    },
  },
  {
    kind: "break",
    reason: "An actor that lacks a field, and a rewrite that chooses no lifetime, are refused.",
    tests: {
      "test/system/procedures/ledger.e2e.test.ts": ["notices a lost TTL"],
      "test/actors/migrate.test.ts": [
        "A9: an actor that does not fit > keeps its timer as a failing job, until migrate mends it",
        "A9: a rolling deployment > loses no actor and no timer, and the old processes leave newer actors alone",
        "A9: a rolling deployment > a new state and delay count from the last step",
        "A9: a rolling deployment > a timer that has fired does not fire again in the renamed state",
        "A9: a rolling deployment > a waiting promise and a waiting action go on in the renamed state, with the migrated context",
        "A9: a rolling deployment > a promise that an old worker runs while its actor is migrated does not run again",
      ],
      "test/services/rpc/warnings.test.ts": [
        "a rewrite warns exactly if it makes an expiring entry permanent, and does not say so",
      ],
    },
  },
  {
    kind: "break",
    reason: "An adapter that cannot fail, an unknown guard and a stale build are errors.",
    tests: {
      "test/coverage/reproduction.e2e.test.ts": ["notices that a stubbed guard was removed"],
      "test/coverage/ways-out.e2e.test.ts": [
        "tests that fail on the runner's machine do not move to another build in silence",
      ],
      "test/coverage/adapters.test.ts": [
        "a key that is no state is one warning, and an error in a strict run",
        "a check that returns false is one warning, and an error in a strict run",
        "a check that resolves to false is one warning, and an error in a strict run",
        "an observation that is false is one warning, and an error in a strict run",
        "no checks is one warning, and an error in a strict run",
        "an empty table of checks is one warning, and an error in a strict run",
        "an observation without values is one warning, and an error in a strict run",
      ],
    },
  },
  {
    kind: "break",
    reason: "The tests need an ensemble outside any cluster, or a feature that is switched off.",
    tests: {
      "test/cli/backup-gaps.e2e.test.ts": [
        "the ring before finalize > is saved with the newest write of each key, wherever joins have left it",
        "the ring before finalize > loses only a damaged record, and says so",
        "a node that is down is named, even if no other node knows its ensemble or has a key of the ring",
      ],
      "test/cli/node/health.e2e.test.ts": ["answers /live, /ready and /metrics"],
    },
  },
  {
    kind: "wrong result",
    reason: "The page calls a peer unknown, and not gone, while it has no connection.",
    tests: {
      "test/visualizer/failures.e2e.test.ts": ["the page of a cluster in trouble > shows a lost connection to NATS"],
    },
  },
  {
    kind: "wording",
    reason: "The gateway's reference and a label of the page differ.",
    tests: {
      "test/visualizer/tests.e2e.test.ts": [
        "quorate coverage --report recording, in the inspector > shows how often the tests take each transition, and what none of them takes",
      ],
      "test/gateway/reference.test.ts": [
        "docs/reference/GATEWAY.md is up to date",
        "docs/reference/gateway.asyncapi.json is up to date",
      ],
    },
  },
  {
    kind: "internal",
    reason:
      "Records have the newest format, receipts a second key, and peers a copied epoch. The test cluster places its ensembles, and modules have changed.",
    tests: {
      "test/coverage/own-charts.e2e.test.ts": [
        "confirms no fault in any chart of the catalogue",
        "fails a peer that nothing leads out of its repair",
      ],
      "test/coverage/real-peer.e2e.test.ts": [
        "a real peer does what its chart says > with its store in memory: every case in every state",
        "a real peer does what its chart says > with its store on disk: every state and transition",
        "a real peer does what its chart says > over a NATS server: every state",
      ],
      "test/machines/states.e2e.test.ts": ["asks for a new state's row in each table over the peer's states"],
      "test/actors/step/moved-dates.test.ts": [
        "each move is reported once, and the timer keeps its deadline and its format",
      ],
      "test/actors/storage/records.test.ts": [
        "a receipt > of a finished actor with {} counts for its successor, for a day: true",
        'a receipt > of a finished actor with {"status":"error"} counts for its successor, for a day: false',
        'a receipt > of a finished actor with {"src":["kid"]} counts for its successor, for a day: false',
        'a receipt > of a finished actor with {"at":0} counts for its successor, for a day: false',
        "a receipt > of release 0.3 counts for an actor of that release, and for its successor until the id starts afresh",
      ],
      "test/actors/worker/rate.test.ts": [
        "a worker without the rate runs the jobs that were stored under it, and the format falls again",
      ],
      "test/actors/isolation.test.ts": ["a family works, is measured and is deleted while the other shards are lost"],
      "test/actors/steps.test.ts": [
        "A10: space is bounded > keepMs starts after the last job, and receipts outlast it",
      ],
      "test/cli/actors-command.test.ts": [
        "lists, shows, sends to and deletes actors, whose ids and contexts stay text",
      ],
      "test/cli/placement.test.ts": [
        "two lost nodes > recover --all recovers each ensemble that has lost its majority, and --accept ends the problem of a pinned one",
      ],
      "test/actors/storage/drops.test.ts": ["a timer waits for a result whose step throws"],
    },
  },
  {
    kind: "internal",
    reason: "Durable actors load acorn, to find the fields of a `context` function that throws for made-up inputs.",
    tests: {
      "test/cli/loading.e2e.test.ts": [
        "quorate/simulation loads no NATS, and no part of the command",
        "quorate/actors loads no NATS, and no part of the command",
      ],
    },
  },
];

export const differences = groups.flatMap(({ tests, ...group }) =>
  Object.entries(tests).flatMap(([file, names]) => names.map((test) => ({ file, test, ...group }))),
);
