/**
 * Importing this entry defines stubs of browser globals, such as `window` and `localStorage`, for machines that use
 * them. It exports nothing. Of existing globals, only a real storage is replaced.
 * @module
 */

import "./engine/browser-stubs.ts";
