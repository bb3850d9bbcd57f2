# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels:
    app: holdfast
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  replicas: 3
  serviceName: holdfast
  # The first node is ready only when there is a leader, which requires the second node.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: holdfast }
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  template:
    metadata:
      labels:
        app: holdfast
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/name: holdfast
      annotations:
        checksum/script: e8f46907bd28ce356bdb989e60eacdbebbd7c02d72257970037dfc7284755e02
    spec:
      # `leave` takes at most 25 seconds, and stopping the node another ten after it has drained its clients.
      terminationGracePeriodSeconds: 65
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: holdfast }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: holdfast }
      containers:
        - name: holdfast
          image: "holdfast:latest"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [sh, /etc/holdfast/node.sh, start]
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # For commands that run in the pod.
            - { name: HOLDFAST_NODES, value: "127.0.0.1:7081" }
          lifecycle:
            preStop:
              exec:
                command: [sh, /etc/holdfast/node.sh, leave]
          ports:
            - { name: rpc, containerPort: 7081 }
            - { name: http, containerPort: 8081 }
            - { name: raft, containerPort: 9081 }
          # A node may have to read a large log before it responds.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - { name: data, mountPath: /var/lib/holdfast }
            - { name: scripts, mountPath: /etc/holdfast }
            - { name: key, mountPath: /etc/holdfast-key, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: scripts
          configMap: { name: holdfast }
        # No pod starts until this Secret exists, because a node without it does not listen beyond loopback.
        - name: key
          secret:
            secretName: holdfast-cluster-key
            defaultMode: 0440
            items: [{ key: cluster.pem, path: cluster.pem }]
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
