"""A real Kubernetes control plane on loopback, and a minimal kubelet, DNS and service proxy for it."""
import base64
import http.client
import json
import os
import random
import re
import secrets
import socket
import threading
import time
import traceback

from engine import UNVERIFIED, Container, run, until
from launcher import launch
from outside import forward

NAMESPACE = 'messaging'
CORE = f'/api/v1/namespaces/{NAMESPACE}'
SERVICE_MONITORS = {
    'apiVersion': 'apiextensions.k8s.io/v1', 'kind': 'CustomResourceDefinition',
    'metadata': {'name': 'servicemonitors.monitoring.coreos.com'},
    'spec': {'group': 'monitoring.coreos.com', 'scope': 'Namespaced',
             'names': {'kind': 'ServiceMonitor', 'plural': 'servicemonitors'},
             'versions': [{'name': 'v1', 'served': True, 'storage': True, 'schema': {
                 'openAPIV3Schema': {'type': 'object', 'x-kubernetes-preserve-unknown-fields': True}}}]}}


class ControlPlane:
    """etcd, the API server and the controllers. The namespace admits only pods of the `restricted` standard."""

    def __init__(self, engine):
        self.dir, self.token = engine.dir / 'kubernetes', secrets.token_hex()
        self.dir.mkdir()
        (self.dir / 'tokens.csv').write_text(f'{self.token},test,test,system:masters\n')
        (self.dir / 'config').write_text(json.dumps({
            'apiVersion': 'v1', 'kind': 'Config', 'current-context': 'test',
            'clusters': [{'name': 'test', 'cluster': {'server': 'https://127.0.0.1:6443', 'insecure-skip-tls-verify': True}}],
            'users': [{'name': 'test', 'user': {'token': self.token}}],
            'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test', 'namespace': NAMESPACE}}]}))
        (self.dir / 'config').chmod(0o600)
        os.environ |= {'KUBECONFIG': str(self.dir / 'config'), 'HOME': str(self.dir)}
        run('openssl', 'genrsa', '-out', self.dir / 'accounts.key', '2048')
        self.start('etcd', '--data-dir=etcd', '--unsafe-no-fsync')
        server = self.start('kube-apiserver', '--etcd-servers=http://127.0.0.1:2379', '--bind-address=127.0.0.1', '--cert-dir=.',
                            f'--advertise-address={engine.GATEWAY}', '--token-auth-file=tokens.csv',
                            '--service-account-issuer=test', '--service-account-key-file=accounts.key',
                            '--service-account-signing-key-file=accounts.key', '--service-cluster-ip-range=10.96.0.0/24',
                            '--disable-admission-plugins=ServiceAccount')
        until('the API server', lambda: self.is_ready(server))
        self.start('kube-controller-manager', '--kubeconfig=config', '--leader-elect=false', '--secure-port=0',
                   '--controllers=statefulset,deployment,replicaset,endpointslice,disruption')
        labels = {f'pod-security.kubernetes.io/{mode}': 'restricted' for mode in ('enforce', 'warn')}
        self.call('POST', '/api/v1/namespaces', {'metadata': {'name': NAMESPACE, 'labels': labels}})
        self.call('POST', '/api/v1/nodes', {'metadata': {'name': 'node'}})
        self.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', SERVICE_MONITORS)
        until('ServiceMonitors', lambda: 'servicemonitors' in json.dumps(self.call('GET', '/apis/monitoring.coreos.com/v1')))

    def start(self, *command):
        return launch(command, self.dir / f'{command[0]}.log', wait=False, cwd=self.dir)

    def is_ready(self, server):
        assert server.poll() is None, (self.dir / 'kube-apiserver.log').read_text()[-3000:]
        try:
            return self.request('GET', '/readyz')[0] == 200
        except OSError:
            return False

    def request(self, method, path, body=None):
        connection = http.client.HTTPSConnection('127.0.0.1', 6443, context=UNVERIFIED)
        kind = 'application/strategic-merge-patch+json' if method == 'PATCH' else 'application/json'
        try:
            connection.request(method, path, body and json.dumps(body),
                               {'Authorization': f'Bearer {self.token}', 'Content-Type': kind})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def call(self, method, path, body=None):
        """Returns the response, or None if the object does not exist."""
        status, text = self.request(method, path, body)
        assert status < 300 or status == 404, f'{method} {path}: {status} {text}'
        return json.loads(text) if status < 300 else None


class Node:
    """Runs the namespace's pods, and serves the DNS names and ports of its Services."""

    def __init__(self, engine, api):
        self.engine, self.api, self.pods, self.errors = engine, api, {}, []
        self.slices, self.forwarded = [], set()
        self.background(self.watch)

    def background(self, function):
        def guarded():
            try:
                function()
            except Exception:  # noqa: BLE001 - until() reports it in the main thread
                self.errors.append(traceback.format_exc())
        threading.Thread(target=guarded, daemon=True).start()

    def until(self, what, condition):
        def checked():
            assert not self.errors, '\n'.join(self.errors)
            return condition()
        return until(what, checked)

    def watch(self):
        while True:
            for pod in self.api.call('GET', f'{CORE}/pods')['items']:
                uid = pod['metadata']['uid']
                if uid not in self.pods:
                    self.pods[uid] = Pod(self, pod)
                    self.background(self.pods[uid].run)
                if 'deletionTimestamp' in pod['metadata']:
                    self.pods[uid].is_deleted.set()
            self.slices = self.api.call('GET', f'/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices')['items']
            for service in self.api.call('GET', f'{CORE}/services')['items']:
                self.serve(service['metadata']['name'], service['spec'])
            time.sleep(0.4)

    def endpoints(self, service, port_name):
        """Returns the host name, address and port of each ready endpoint."""
        return [(endpoint.get('hostname'), endpoint['addresses'][0], port['port'])
                for part in self.slices if part['metadata']['labels']['kubernetes.io/service-name'] == service
                for port in part['ports'] or [] if port['name'] == port_name
                for endpoint in part['endpoints'] or [] if endpoint['conditions']['ready']]

    def serve(self, name, spec):
        domain = f'{name}.{NAMESPACE}.svc.cluster.local'
        if spec['clusterIP'] == 'None':
            for host, ip, _ in self.endpoints(name, spec['ports'][0]['name']):
                if self.engine.hosts.names.get(f'{host}.{domain}') != ip:
                    self.engine.hosts.set(f'{host}.{domain}', ip)
        elif name not in self.forwarded:
            run('ip', 'address', 'add', spec['clusterIP'], 'dev', 'bridge0')
            self.engine.hosts.set(domain, spec['clusterIP'])
            for port in spec['ports']:
                def target(port_name=port['name']):
                    endpoints = self.endpoints(name, port_name)
                    return random.choice(endpoints)[1:] if endpoints else None
                forward(socket.create_server((spec['clusterIP'], port['port'])), target)
                if 'nodePort' in port:
                    self.engine.outside.publish(port['nodePort'], target)
            self.forwarded.add(name)


class Pod:
    def __init__(self, node, pod):
        self.node, self.api, self.spec = node, node.api, pod['spec']
        self.name, self.uid = pod['metadata']['name'], pod['metadata']['uid']
        self.path, (self.definition,) = f'{CORE}/pods/{self.name}', self.spec['containers']
        self.is_deleted, self.container = threading.Event(), None
        self.was_master_when_deleted = self.was_master_when_stopped = False

    def run(self):
        self.api.call('POST', f'{self.path}/binding', {'metadata': {'name': self.name}, 'target': {'name': 'node'}})
        self.start()
        self.report(is_ready=False)
        if 'startupProbe' in self.definition:
            until(f'the startup probe of {self.name}', lambda: self.passes('startupProbe'))
        until(f'the liveness probe of {self.name}', lambda: self.passes('livenessProbe'))
        time.sleep(self.definition['readinessProbe'].get('initialDelaySeconds', 0))
        until(f'the readiness probe of {self.name}', lambda: self.passes('readinessProbe'))
        self.report(is_ready=True)
        while not self.is_deleted.wait(1):
            self.container.check_alive()
        self.stop()
        self.api.call('DELETE', self.path, {'gracePeriodSeconds': 0, 'preconditions': {'uid': self.uid}})

    def start(self):
        fields = {'metadata.name': self.name}
        environment = {e['name']: e.get('value') or fields[e['valueFrom']['fieldRef']['fieldPath']] for e in self.definition['env']}
        volumes = {volume['name']: volume for volume in self.spec['volumes']}
        mounts = [(self.mount(volumes[m['name']]), m['mountPath'], m.get('readOnly')) for m in self.definition['volumeMounts']]
        user = '{runAsUser}:{runAsGroup}'.format(**self.spec['securityContext'])
        self.container = Container(self.node.engine, self.name, environment, mounts, user)
        self.container.start([re.sub(r'\$\((\w+)\)', lambda m: environment[m[1]], word) for word in self.definition['command']])

    def mount(self, volume):
        """Returns a directory that belongs to root and to the pod's fsGroup."""
        claim = volume.get('persistentVolumeClaim', {}).get('claimName')
        path, files = self.node.engine.dir / 'volumes' / (claim or f'{self.uid}-{volume["name"]}'), {}
        if source := volume.get('configMap'):
            config = self.api.call('GET', f'{CORE}/configmaps/{source["name"]}')
            files = {key: text.encode() for key, text in config.get('data', {}).items()}
            files |= {key: base64.b64decode(text) for key, text in config.get('binaryData', {}).items()}
        elif source := volume.get('secret'):
            files = secret(self.api, source['secretName'])
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, 0, self.spec['securityContext']['fsGroup'])
        path.chmod(0o2775)
        for key, content in files.items():
            (path / key).write_bytes(content)
            (path / key).chmod(source['defaultMode'])
        return path

    def report(self, is_ready):
        condition = {'type': 'Ready', 'status': str(is_ready), 'lastTransitionTime': time.strftime('%FT%TZ', time.gmtime())}
        self.api.call('PATCH', f'{self.path}/status', {'status': {
            'phase': 'Running', 'podIP': self.container.ip, 'podIPs': [{'ip': self.container.ip}], 'conditions': [condition]}})

    def passes(self, probe, path=None):
        self.container.check_alive()
        get = self.definition[probe]['httpGet']
        address = self.container.ip, next(p['containerPort'] for p in self.definition['ports'] if p['name'] == get['port'])
        connection = (http.client.HTTPSConnection(*address, timeout=30, context=UNVERIFIED) if get['scheme'] == 'HTTPS'
                      else http.client.HTTPConnection(*address, timeout=30))
        try:
            connection.request('GET', path or get['path'])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def stop(self):
        self.was_master_when_deleted = self.passes('readinessProbe', '/health/writable')
        self.container.stop()
        self.was_master_when_stopped = self.was_master_when_deleted and \
            'handover_started' not in self.container.log.read_text().rpartition('signal=15')[2]
        self.container.network.close()


def secret(api, name):
    return {key: base64.b64decode(text) for key, text in api.call('GET', f'{CORE}/secrets/{name}')['data'].items()}
