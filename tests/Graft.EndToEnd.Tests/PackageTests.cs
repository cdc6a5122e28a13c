using System.Text.Json.Nodes;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Installs and runs the packages of the command that <c>./package</c> builds.</summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class PackageTests : IDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly PageSession _session = PackageSession.Create();

    [Fact]
    [Trait("Needs", "archive")]
    public async Task An_archive_has_a_program_that_serves_without_an_installed_runtime()
    {
        Use("archive");
        Type("tar -xzf \"$archive\" --strip-components 1");

        // A program that needed an installed runtime would search only this path, and fail.
        Type("export DOTNET_ROOT=/nonexistent");
        Type("terminal graft start 127.0.0.1:8080 -c 127.0.0.1:8080");
        Type(
            "graft command 'CREATE TABLE t(x); INSERT INTO t VALUES (7)'",
            "1 row changed, last id 1; committed at index 5, 9 ms\n"
        );
        Type("graft query 'SELECT x FROM t' -q", "X\n7\n");
        Type(
            "graft backup t.db -q && graft restore t.db --yes && graft doctor && graft log verify "
                + "graft-data/127.0.0.1-8080 && graft help exit-codes && graft member list --json"
        );
        Type(
            "curl -sS -d '[\"SELECT x FROM t\"]' http://127.0.0.1:8080/db/query; echo",
            "{\"results\":[{\"columns\":[\"x\"],\"types\":[\"integer\"],\"values\":[[7]]}]}\n"
        );
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    [Trait("Needs", "archive")]
    public async Task Trimming_removes_no_release_of_a_lock()
    {
        Use("archive");
        Type("test -s \"$archive\"");
        await _session.AssertAsync(_bound.Token);

        string[] trimmed = Directory.GetFiles(
            Path.Join(
                SourceTree.Root,
                "artifacts/published/Graft.Cli-linux-x64-build/obj/Graft.Cli/release_linux-x64/linked"
            ),
            "*.dll"
        );

        Assert.Contains("System.Net.Http.dll", trimmed.Select(Path.GetFileName), StringComparer.Ordinal);
        Assert.Empty(trimmed.SelectMany(LeakedLocks.Find));
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "deb")]
    public async Task A_debian_package_has_the_command_its_unit_and_completions()
    {
        Use("deb");
        Type("dpkg-deb -x \"$deb\" . && dpkg-deb -e \"$deb\" control");
        Type("dpkg-deb --field \"$deb\" Package Architecture", "Package: graft\nArchitecture: amd64\n");
        Type("dpkg-deb --field \"$deb\" Recommends", "ca-certificates\n");
        Type("usr/bin/graft --version", "graft version 0.7.0 (commit 0123456789ab)\n");
        Type("test -s lib/systemd/system/graft.service -a -s usr/lib/graft/bin/libe_sqlite3.so");
        Type(
            "glibc=$(cat usr/lib/graft/bin/* | grep -aoP 'GLIBC_\\K2\\.\\d+' | sort -V | tail -n 1) && "
                + "grep -qF \"libc6 (>= $glibc)\" control/control"
        );
        Type("test -s usr/share/doc/graft/copyright");
        Type("test -s usr/share/doc/graft/program.service -a -s usr/share/doc/graft/THIRD-PARTY-NOTICES.txt");
        Type("test -x control/postinst -a -x control/prerm -a -x control/postrm");
        Type("cat control/conffiles", "/etc/default/graft\n");
        Type(
            "grep -l graft usr/share/bash-completion/completions/graft usr/share/zsh/vendor-completions/_graft "
                + "usr/share/fish/vendor_completions.d/graft.fish"
        );
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "deb")]
    [Trait("Needs", "released-deb")]
    public Task A_node_keeps_running_while_its_package_is_replaced() =>
        InstallAsync(
            """
            node=http://127.0.0.1:8080 text='Content-Type: text/plain'
            start() {
              graft start 127.0.0.1:8080 -c 127.0.0.1:8080 --data /root/data >/root/log 2>&1 &
              until curl -sf $node/readyz >/dev/null; do
                kill -0 $! || { cat /root/log; exit 1; }
                sleep 0.1
              done
            }
            write() {
              while [ ! -e /root/enough ]; do
                curl -s -o /dev/null -w '%{http_code}\n' -d '["INSERT INTO t VALUES (1)"]' $node/db/execute
              done | sort -u
            }
            # What a node needs only then.
            use_the_rest() {
              curl -sf -o /dev/null "$node/db/backup?compress"
              curl -sf -o /dev/null "$node/db/backup?fmt=sql"
              curl -sf -o /dev/null -H "$text; charset=windows-1252" -d 'CREATE TABLE x(a)' $node/db/load
              curl -sf -o /dev/null -d '{"sql":"SELECT 1"}' $node/api/v1/plan
            }

            dpkg -i /old.deb >/dev/null 2>&1
            start
            curl -sf -o /dev/null -d '["CREATE TABLE t(x)"]' $node/db/execute
            write &
            # The setup guide overwrites this file. An unattended upgrade fails if dpkg asks which version to keep.
            echo GRAFT_LISTEN=10.0.0.1:8080 >/etc/default/graft
            dpkg --no-force-confold --no-force-confdef -i /new.deb </dev/null >/dev/null 2>&1
            use_the_rest
            touch /root/enough
            wait $!
            kill %1 && wait %1 || true
            start
            ls /usr/lib/graft
            dpkg -i /old.deb >/dev/null 2>&1
            curl -sf -o /dev/null -d '["DROP TABLE x"]' $node/db/execute
            use_the_rest
            echo "the old one again"
            """,
            "200\nbin\nthe old one again\n"
        );

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "deb")]
    [Trait("Needs", "released-deb")]
    public Task A_running_node_works_with_the_supervisor_of_an_upgraded_or_rolled_back_package() =>
        InstallAsync(
            """
            cd /root && mkdir media
            await() {
              until [ -s pid ]; do
                kill -0 $! || { cat log; exit 1; }
                sleep 0.1
              done
            }
            start() {
              rm -f pid
              graft run 127.0.0.1:8080 -c 127.0.0.1:8080 --data data --database app.db --files media \
                -- sh -c 'echo $$ >pid; exec sleep 600' >log 2>&1 &
              await
            }
            # The node restarts the application with the installed executable as its supervisor.
            replace() {
              dpkg -i /$1.deb >/dev/null 2>&1
              application=$(cat pid) && rm pid && kill $application
              await
              graft exec --data data -- sh -c "echo $1 >>media/packages"
            }

            dpkg -i /old.deb >/dev/null 2>&1
            start
            replace new
            kill $! && wait $! || true
            start
            replace old
            graft backup --all copy -c 127.0.0.1:8080 >/dev/null 2>&1
            cat copy/media/packages
            """,
            "new\nold\n"
        );

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "image")]
    public async Task An_image_has_all_that_a_node_needs()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can go into the image without Docker.");
        Use("image");
        Type("mkdir image && tar -xzOf \"$image\" layer.tar | tar -xp -C image && mkdir -p image/data");
        _session.Write(
            "inside.sh",
            """
            graft start 127.0.0.1:8080 -c 127.0.0.1:8080 --time-zone Europe/Berlin &
            graft command -q 'CREATE TABLE t(x); INSERT INTO t VALUES (7)' --timeout 5m >/dev/null
            graft query -q 'SELECT x FROM t'
            whoami

            """
        );
        Type("cp inside.sh image && mount_proc='mount -t proc proc image/proc && mount --bind /dev image/dev'");
        Type(
            "unshare --mount --pid --fork bash -c \"$mount_proc && "
                + "exec chroot --userspec 999:999 image /bin/sh -c 'cd /var/lib/graft && exec sh /inside.sh'\" "
                + "2>/dev/null | tail -n 3",
            "X\n7\ngraft\n"
        );
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "image-arm64")]
    public async Task An_ARM64_image_contains_only_ARM64_code()
    {
        _session.Environment["image"] = Prepared.PathOf("image-arm64");
        Type("mkdir image && tar -xzOf \"$image\" layer.tar | tar -xp -C image");

        Type("tar -xzOf \"$image\" config.json | grep -o '\"architecture\":\"[a-z0-9]*'", "\"architecture\":\"arm64\n");
        Type("grep -h Architecture image/var/lib/dpkg/status.d/{graft,libc6} | uniq", "Architecture: arm64\n");
        Type("test -x image/usr/bin/graft -a -x image/bin/sh -a -e image/lib/ld-linux-aarch64.so.1");

        // An ELF header has the machine at offset 18, and EM_AARCH64 is 0xb7.
        Type(
            "find image -type f -exec od -An -w20 -N20 -tx1 {} ';' | grep '^ 7f 45 4c 46' | cut -d' ' -f20 | sort -u",
            "b7\n"
        );
        await _session.AssertAsync(_bound.Token);
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "sbom")]
    public void The_bill_of_materials_lists_the_runtime_and_the_libraries_but_no_build_tools()
    {
        JsonNode sbom = JsonNode.Parse(File.ReadAllText(Prepared.PathOf("sbom")))!;

        string[] names = [.. sbom["components"]!.AsArray().Select(static each => (string)each!["name"]!)];

        Assert.Equal("CycloneDX", (string?)sbom["bomFormat"]);
        Assert.Contains("Microsoft.NETCore.App.Runtime.linux-x64", names);
        Assert.Contains("SourceGear.sqlite3", names);
        Assert.Contains("AWSSDK.Core", names);
        Assert.DoesNotContain("Meziantou.Analyzer", names);
    }

    [Fact]
    [Trait("Tier", "Long")]
    [Trait("Needs", "tool")]
    public async Task A_tool_package_contains_the_command_and_its_dependencies()
    {
        Use("tool");
        Type("dotnet tool install Graft.Cli --tool-path tools --source \"$(dirname \"$tool\")\"");
        Type("tools/graft --version", "graft version 0.7.0 (commit 0123456789ab)\n");
        Type("PATH=$PWD/tools:$PATH; terminal graft start 127.0.0.1:8080 -c 127.0.0.1:8080");
        Type("graft query 'SELECT 7 AS x' -q", "X\n7\n");
        await _session.AssertAsync(_bound.Token);
    }

    public void Dispose()
    {
        _bound.Dispose();
        _session.Dispose();
    }

    // The old package is built from Settings.ReleasedCommit. The script installs the packages into an overlay file
    // system, so the machine's own files don't change.
    private async Task InstallAsync(string script, string shown)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can install a package.");
        _session.Environment["old"] = Prepared.PathOf($"released-deb-{Settings.ReleasedCommit}");
        Use("deb");
        Type("mkdir -p layer/above layer/work layer/root");
        _session.Write(
            "inside.sh",
            $"set -e\nexport DEBIAN_FRONTEND=noninteractive HOME=/root GRAFT_CONFIG=none\n{script}\n"
        );
        _session.Write(
            "install.sh",
            """
            mount -t overlay overlay -o lowerdir=/,upperdir=layer/above,workdir=layer/work layer/root
            mount --rbind /dev layer/root/dev
            mount -t proc proc layer/root/proc
            # The old release fails to bootstrap if other tests stall the disk for ten seconds.
            mount -t tmpfs tmpfs layer/root/root
            cp "$1" layer/root/old.deb && cp "$2" layer/root/new.deb && cp inside.sh layer/root
            exec chroot layer/root bash /inside.sh

            """
        );
        Type("unshare --mount --pid --fork bash install.sh \"$old\" \"$deb\"", shown);
        await _session.AssertAsync(_bound.Token);
    }

    private void Use(string package) => _session.Environment[package] = Prepared.PathOf(package);

    private void Type(string text, string shown = "") => _session.Type(new PageCommand(text, shown));
}
