# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-init
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-init
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
data:
  isKeyGenerated: "false"
  init.mjs: |
    /**
     * Creates the cluster only if no client can mistake it for an earlier one, which would grant held locks and repeat
     * tokens. That requires a cluster key that this installation has generated, and no marker of an earlier cluster. With
     * any other key, the script waits for the operator's `holdfast init` or a restore.
     */
    import { spawnSync } from "node:child_process"
    import { existsSync } from "node:fs"
    import { setTimeout } from "node:timers/promises"
    import { get, record } from "./kubernetes.mjs"
  
    const { FIRST_POD, IS_KEY_GENERATED, MARKER, POD_NAMESPACE, RESTORE_JOURNAL } = process.env
  
    const keyFile = "/etc/holdfast-key/cluster.pem"
  
    /** Returns the JSON output of a command, or null if it has none. */
    const holdfast = (command, stderr) => {
      const env = { ...process.env, ...existsSync(keyFile) && { HOLDFAST_CLUSTER_KEY_FILE: keyFile } }
      const { stdout } = spawnSync("holdfast", [command, "--json"], { env, stdio: ["ignore", "pipe", stderr] })
      return stdout.length > 0 ? JSON.parse(stdout) : null
    }
  
    const createCluster = () => holdfast("init", "inherit")
  
    let hasAdvised = false
  
    const findCluster = () => {
      if (!hasAdvised) {
        const env = existsSync(keyFile) ? `env HOLDFAST_CLUSTER_KEY_FILE=${keyFile} ` : ""
        console.log(
          "This installation has not generated its cluster key, so clients may know an earlier cluster. If there was " +
            "one, restore a backup. Otherwise, create the cluster:\n" +
            `  kubectl --namespace ${POD_NAMESPACE} exec ${FIRST_POD} -- ${env}holdfast init --wait 5m`
        )
      }
      hasAdvised = true
      return holdfast("status", "ignore")?.nodes.find(({ clusterId }) => clusterId !== undefined)
    }
  
    while (!(await get(`configmaps/${MARKER}`)) && !(await get(`configmaps/${RESTORE_JOURNAL}`))) {
      const cluster = IS_KEY_GENERATED === "true" ? createCluster() : findCluster()
      if (cluster) {
        await record(MARKER, { clusterId: cluster.clusterId })
        console.log(`${cluster.created ? "Created" : "Found"} the cluster ${cluster.clusterId}.`)
        process.exit()
      }
      await setTimeout(5000)
    }
    console.log("This installation has had a cluster. Nothing was changed.")
  kubernetes.mjs: |
    /** The API server, as the pod's service account. Paths are relative to the pod's namespace. */
    import { readFileSync } from "node:fs"
  
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env
  
    const credential = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, "utf8")
  
    const request = async (method, path, { api = "api/v1", body, type = "application/json" } = {}) => {
      const server = `https://${host.includes(":") ? `[${host}]` : host}:${port}`
      const headers = { authorization: `Bearer ${credential("token")}`, "content-type": type }
      const url = `${server}/${api}/namespaces/${credential("namespace")}/${path}`
      const response = await fetch(url, { method, headers, body: JSON.stringify(body) })
      if (response.ok) return response.json()
      if (method === "GET" && response.status === 404) return null
      throw new Error(`${path}: ${response.status} ${await response.text()}`)
    }
  
    /** Returns null if the object does not exist. */
    export const get = (path) => request("GET", path)
  
    export const patch = (path, body, api) => request("PATCH", path, { api, body, type: "application/merge-patch+json" })
  
    /**
     * Creates or updates a ConfigMap that outlives the release. It has no label, so that Argo CD does not prune it. Unlike
     * a POST, a server-side apply can be authorized for a single name.
     */
    export const record = (name, data) =>
      request("PATCH", `configmaps/${name}?fieldManager=holdfast&force=true`, {
        body: { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data },
        type: "application/apply-patch+yaml"
      })
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-init
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [holdfast-initialized], verbs: [get, create, patch] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [holdfast-restore], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-init
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-init }
subjects:
  - kind: ServiceAccount
    name: holdfast-init
---
# Creates the cluster once, or says how to. It is not a hook, because `helm --wait` runs hooks only after the nodes are
# ready. The pod template of a Job is immutable, so the name changes with it.
apiVersion: batch/v1
kind: Job
metadata:
  name: holdfast-init-c2f159
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  # The script waits for the nodes without a limit, so only a failure of the API server counts.
  backoffLimit: 100
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/name: holdfast
        holdfast-client: "true"
    spec:
      restartPolicy: OnFailure
      serviceAccountName: holdfast-init
      # The script has nothing to finish, and must not outlive its release.
      terminationGracePeriodSeconds: 1
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: init
          image: "holdfast:latest"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [node, /etc/holdfast/init.mjs]
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: HOLDFAST_NODES, value: "holdfast-0.holdfast.$(POD_NAMESPACE).svc:7081,holdfast-1.holdfast.$(POD_NAMESPACE).svc:7081,holdfast-2.holdfast.$(POD_NAMESPACE).svc:7081" }
            - { name: NODE_EXTRA_CA_CERTS, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
            - { name: FIRST_POD, value: holdfast-0 }
            - { name: IS_KEY_GENERATED, value: "false" }
            - { name: MARKER, value: holdfast-initialized }
            - { name: RESTORE_JOURNAL, value: holdfast-restore }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - { name: scripts, mountPath: /etc/holdfast }
            - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
      volumes:
        - name: scripts
          configMap: { name: holdfast-init }
        - name: key
          secret:
            secretName: holdfast-cluster-key
            defaultMode: 0440
            items: [{ key: cluster.pem, path: cluster.pem }]
            # The nodes decide whether a key is required.
            optional: true
