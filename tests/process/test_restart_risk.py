"""A server reports what would break its next start. The simulator lacks files, signals and child processes."""
import json
import os
import re
import signal
import sys
import urllib.request

from fixture import until

USERS = '{"users": [{"username": "shop", "password": "the-secret-of-shop"}]}'


def start(lab, **sections):
    """Returns a server with a users file, which it reads again only at SIGHUP unless `access` says otherwise."""
    users = lab.dir / 'users.json'
    users.write_text(USERS)
    users.chmod(0o600)
    access = {'plugin': 'auth-acl', 'users': str(users), 'anonymous': 'local', 'poll': '0s', **sections.pop('access', {})}
    server = lab.server(access=access, **sections)
    server.config['http'] = {'listen': server.new_address()}
    server.start()
    return server


def gauges(server):
    """Returns mosaic_reload_refused and mosaic_start_would_fail."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f'http://{server.config["http"]["listen"]}/metrics') as response:
        values = dict(line.rsplit(' ', 1) for line in response.read().decode().splitlines())
    return int(values['mosaic_reload_refused']), int(values['mosaic_start_would_fail'])


def findings(lab):
    rows = json.loads(lab.run('doctor', '--json', status=(0, 1)).stdout)
    return {row['check']: row['text'] for row in rows if row['check'] in ('start_would_fail', 'reload_refused')}


def objections(lab, address, *options):
    """Returns the reasons of can-stop, except the one that applies to every single server."""
    *reasons, verdict = lab.run('admin', 'can-stop', address, *options, status=1).splitlines()
    assert f'{address} cannot be stopped safely now' in verdict, verdict
    others = [reason for reason in reasons if not re.search(r'too few .* would remain: 0, but the minimum is 1$', reason)]
    assert len(others) == len(reasons) - 1, reasons
    return others


def test_a_refused_configuration_is_reported_until_it_is_corrected(lab):
    server = start(lab)
    assert (gauges(server), findings(lab), objections(lab, server.address)) == ((0, 0), {}, [])
    (server.dir / 'mosaic.json').write_text('{,}')
    server.process.send_signal(signal.SIGHUP)
    until('both gauges', lambda: gauges(server) == (1, 1))
    assert 'mosaic.json' in findings(lab)['start_would_fail']
    assert 'mosaic.json' in objections(lab, server.address)[0]
    server.prepare()  # without a reload
    assert (findings(lab), gauges(server)) == ({}, (0, 0))


def test_a_namesrv_reports_a_refused_users_file(lab):
    server = start(lab, broker=None, access={'poll': '20ms'})
    (lab.dir / 'users.json').write_text(USERS + ',')
    server.await_log('event=users_reload_failed')
    assert gauges(server)[0] == 1
    assert 'users.json' in findings(lab)['start_would_fail']
    (lab.dir / 'users.json').write_text(USERS)
    server.await_log('event=users_reloaded')
    assert (findings(lab), gauges(server)) == ({}, (0, 0))


def test_a_refusal_is_reported_although_a_start_would_succeed(lab):
    server = start(lab)
    (lab.dir / 'users.json').write_text(',')
    server.reload()
    server.await_log('event=users_reload_failed')
    (lab.dir / 'users.json').write_text(USERS)
    assert list(findings(lab)) == ['reload_refused']
    assert 'has refused to reload' in objections(lab, server.address)[0]
    server.reload()
    server.await_log('event=users_reloaded')
    assert objections(lab, server.address) == []


def test_a_file_that_returns_unchanged_ends_the_refusal(lab):
    link = lab.dir / 'link.json'
    link.symlink_to('users.json')
    server = start(lab, access={'users': str(link), 'poll': '20ms'})
    link.unlink()
    server.await_log('event=users_reload_failed')
    link.symlink_to('users.json')
    until('the end of the refusal', lambda: gauges(server)[0] == 0)


def test_can_stop_finds_damage_that_no_reload_has_seen(lab):
    server = start(lab)
    (lab.dir / 'users.json').unlink()
    assert gauges(server) == (0, 0)
    for address in server.address, server.namesrv:
        assert 'users.json' in objections(lab, address)[0]
    assert gauges(server) == (0, 1)
    assert 'users.json' in lab.run('run', server.dir / 'mosaic.json', '--dry-run', status=1)


def test_a_secret_from_a_pipe_is_not_read_again(lab):
    pipe = lab.dir / 'pipe'
    os.mkfifo(pipe)
    for flags, variables in ([f'--set-file=broker.cluster={pipe}'], {}), ([], {'MOSAIC_FILE__BROKER__CLUSTER': str(pipe)}):
        server = lab.server()
        server.prepare()
        command = lab.spawn('run', server.dir / 'mosaic.json', *flags, env=variables)
        pipe.write_text('Piped')
        command.await_log('listening:')
        assert objections(lab, server.address, '--namesrv', server.namesrv) == []
        command.stop()


def test_a_pipe_in_the_configuration_is_not_read_again(lab):
    server = lab.server(access={'plugin': 'auth-acl', 'anonymous': 'local'})
    file = server.dir / 'mosaic.json'
    os.mkfifo(server.dir / 'pipe')
    for path in str(server.dir / 'pipe'), '@config/pipe', '/dev/fd/63':
        server.config['access']['users'] = path
        server.prepare()
        assert 'names a pipe' in lab.run('run', file, '--dry-run')
    assert 'misspelled' in lab.run('run', file, '--dry-run', '--set', 'broker.misspelled=1', status=1)
    server.config['access']['users'] = 'missing.json'
    server.config['broker']['hooks'] = [{'plugin': 'hook-audit', 'file': '/dev/fd/1'}]  # an output has no data to lose
    server.prepare()
    assert 'missing.json' in lab.run('run', file, '--dry-run', status=1)


def test_a_server_that_inherits_an_ignored_sigchld_sees_a_failed_dry_run(lab):
    server = lab.server()
    ignore = 'import os, signal, sys; signal.signal(signal.SIGCHLD, signal.SIG_IGN); os.execv(sys.argv[1], sys.argv[1:])'
    server.wrap = lambda command: [sys.executable, '-c', ignore, *command]
    server.start()
    (server.dir / 'mosaic.json').write_text('{,}')
    assert 'mosaic.json' in ''.join(objections(lab, server.address))
