/** A decision of `binraft replay` has this UUID, which begins with "binraft" in ASCII. */
export const decisionUuid = '62696e72-6166-7400-8000-000000000001';
