/** Returns a line for each problem that is not listed as a difference, and for each listed one that has not occurred. */
export function complaintsAbout(results, differences) {
  const nameOf = ({ work, release }) => `${work}, against ${release}`;
  const problems = results.filter(({ problem }) => problem !== undefined);
  const notIn = (list) => (one) => !list.map(nameOf).includes(nameOf(one));
  return [
    ...(results.length === 0 ? ["nothing was compared"] : []),
    ...problems.filter(notIn(differences)).map((one) => `${nameOf(one)}: ${one.problem}`),
    ...differences.filter(notIn(problems)).map((one) => `${nameOf(one)}: listed as a difference, but does not differ`),
  ];
}
