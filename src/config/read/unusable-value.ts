/**
 * The code of an error for a mistyped value with which a feature would be off, or would act in the wrong place. An
 * earlier release may have accepted the value, and stored its file as the last valid version. That version must still
 * load, so this error does not count in it, and the code that reads the value must tolerate it.
 */
export const unusableValue = 'unusable-value'
