/** The specifiers by which users import these tools. They differ in the small package, whose build defines its name. */
declare const QUORATE_SMALL_PACKAGE: string | undefined;

const smallPackage = typeof QUORATE_SMALL_PACKAGE === "string" ? QUORATE_SMALL_PACKAGE : undefined;

export const coverageEntry: string = smallPackage ?? "quorate/coverage";
export const recordEntry: string = `${smallPackage ?? "quorate"}/record`;
