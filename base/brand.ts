declare const brand: unique symbol;

/** A primitive with a type of its own, so that two units cannot be mixed up. */
export type Brand<Primitive, Name extends string> = Primitive & { readonly [brand]: Name };
