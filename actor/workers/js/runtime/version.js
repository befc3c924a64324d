// The version_metadata binding.

/** @typedef {{id: string, tag: string, timestamp: string}} Metadata */

/**
 * @param {string} _name
 * @param {Metadata} metadata
 */
export const bind = (_name, metadata) => metadata
