/** The environment variable that selects a worker's mutation. */
export const mutationEnvironment = 'BINRAFT_MUTATION';

/** The exit status of a worker that never loads the mutated module. */
export const notPlantedStatus = 97;
