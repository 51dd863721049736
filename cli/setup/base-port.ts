/** In a file of its own, so that a command that only asks a node need not load the set-up. */
export const defaultBasePort = 7000;
