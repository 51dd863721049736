/** In these roles a server is the primary, or is in a switchover that may still be called off. */
const primaryRoles: readonly string[] = ['primary', 'quiescing', 'handing-over', 'resuming'];

/** `role` is the kind of a `RoleState`. */
export function hasPrimaryData(role: string | undefined): boolean {
  return role !== undefined && primaryRoles.includes(role);
}
