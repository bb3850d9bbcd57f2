/** A test double with only the members that the test uses. The compiler checks the names of the members. */
export const stub = <A>(members: { readonly [Name in keyof NoInfer<A>]?: unknown }): A => members as A
