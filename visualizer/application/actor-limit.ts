/** An application reports at most this many actors of machines. Finished ones give way to running ones. */
export const maxActors = 1000;
