import type { AutoJoinProvider } from '../provider.js'
import { aws } from './aws.js'
import { gce } from './gce.js'
import { k8s } from './k8s.js'
import { srv } from './srv.js'

export const providers: readonly AutoJoinProvider[] = [aws, gce, k8s, srv]
