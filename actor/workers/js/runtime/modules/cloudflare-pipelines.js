import { refusedFunction } from "./refused.js"

export const PipelineTransformationEntrypoint = refusedFunction("PipelineTransformationEntrypoint")
