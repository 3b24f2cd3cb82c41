/** Stops the script in an old browser, before another module fails there. `toSorted` is the youngest of what the page needs. */
if (!("toSorted" in Array.prototype)) {
  const text = "This browser is too old for the page: use one of 2023 or later.";
  document.querySelector("#app > p")?.replaceChildren(text);
  throw new Error(text);
}
