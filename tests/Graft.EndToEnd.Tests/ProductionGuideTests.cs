using System.Text;
using System.Text.RegularExpressions;
using Graft.Archive;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the commands of each product's five pages and ignores their prose, as an operator who reads no caveat does.
/// Then it stores a marker, tries to read that without credentials or the key, and rebuilds the destroyed cluster.
/// </summary>
[Trait("Tier", "All")]
public sealed partial class ProductionGuideTests : IDisposable
{
    private const string Marker = "marker5f3a";
    private const string Key = "/etc/graft/backup.key";
    private const string Daily = "\"$(find /var/backups -name '*.enc' | sort | tail -n 1)\"";
    private const string Stranger = "--config none -c 10.0.0.2:8080 --ca /etc/graft/ca.pem";

    // PUT stores a row and an upload. Every response lists the rows, each with the contents of its upload.
    private const string Site = """
        import http.server, os, pathlib, sqlite3, sys
        os.chdir(sys.argv[1])
        os.makedirs('media', exist_ok=True)
        db = sqlite3.connect('db.sqlite3', isolation_level=None)
        db.execute('CREATE TABLE IF NOT EXISTS notes(body PRIMARY KEY)')
        class Site(http.server.BaseHTTPRequestHandler):
            def do_PUT(self):
                pathlib.Path('media', self.path[1:]).write_text('upload ' + self.path[1:])
                db.execute('REPLACE INTO notes VALUES (?)', [self.path[1:]])
                self.do_GET()
            def do_GET(self):
                self.send_response(200)
                self.end_headers()
                for body, in db.execute('SELECT body FROM notes').fetchall():
                    self.wfile.write(f"row {body}, {pathlib.Path('media', body).read_text()}".encode())
        http.server.HTTPServer(('127.0.0.1', int(sys.argv[2])), Site).serve_forever()
        """;

    private readonly CancellationTokenSource _bound = HangLimit.Start();

    public void Dispose() => _bound.Dispose();

    [Fact]
    public async Task The_server_keeps_every_database_and_token_and_leaks_nothing()
    {
        string archiveKey = new('7', 2 * ArchiveKey.Bytes);
        await using var machines = new ThreeMachines { CommandTimeout = "5m" };
        await machines.BuildAsync(
            $"""
            mkdir /backups/graft
            echo {archiveKey} > /etc/graft/archive.key
            echo "archive: /backups/graft" >> /etc/graft/graft.yml
            echo "archive-key: /etc/graft/archive.key" >> /etc/graft/graft.yml
            """
        );
        await machines.TypeAsync(
            0,
            $"""
            graft database create shop
            graft user add tenant read --no-password --database shop
            graft token create tenant --database shop > tenant.token
            graft command --all "CREATE TABLE notes(body); INSERT INTO notes VALUES ('{Marker}')"
            """
        );

        // A node loses its key, and leads while more rows are written.
        await machines.TypeAsync(2, "sed -i /^archive-key:/d /etc/graft/graft.yml");
        await machines.TypeAsync(2, "systemctl restart graft");
        await machines.UntilAsync(0, "graft leader 10.0.0.3:8080");
        await machines.UntilAsync(0, $"graft command \"REPLACE INTO notes(rowid, body) VALUES (2, '{Marker} again')\"");
        await machines.UntilAsync(0, "graft doctor --json", code: 8, says: "archive-encryption");
        await machines.UntilAsync(0, "graft leader 10.0.0.1:8080");
        await machines.UntilAsync(0, "graft archive find /backups/graft again", says: "REPLACE");
        await machines.UntilAsync(0, "graft archive snapshot");

        await AssertSqlIsClosedAsync(machines, "", "dev/shop/");
        await FollowAsync(machines, "operations/three-machines.md", "7.", static line => !line.Contains('>'));

        // The key in graft.yml also covers the files that nobody thinks of as backups.
        await machines.TypeAsync(0, "cd /var/backups; graft backup shop.db --database shop");
        await machines.TypeAsync(0, "cd /var/backups; graft restore shop.db --database shop --yes; ls before-*");
        await machines.TypeAsync(0, "graft backup /var/backups/default.db", code: 11);
        await LoseAllAsync(machines);
        Assert.NotEqual(
            0,
            await CountObjectsWithMarkerAsync(machines, new(new ArchiveKey(Convert.FromHexString(archiveKey))))
        );
        Assert.Equal(0, await CountObjectsWithMarkerAsync(machines, ArchiveKeys.None));

        await DeployAsync(machines, "operations/three-machines.md", "3.", "4.", "5.");
        await FollowAsync(machines, "operations/backup.md", "Restore into a new cluster");

        Assert.Contains(
            $"{Marker} again",
            await machines.UntilAsync(0, Query("", "app.token")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            Marker,
            await machines.UntilAsync(0, Query("dev/shop/", "tenant.token")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_application_under_graft_run_keeps_its_rows_and_files_and_leaks_nothing()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        const string Page = "run/unchanged-program.md";
        int port = FreePorts.Reserve().Port;
        string[] flags = Assert
            .Single(Blocks(Page, "2."), static block => block.Language == "ini")
            .Text.Split(["graft run ", " \\\n"], StringSplitOptions.None)[1]
            .Replace("db.sqlite3", "/srv/site/db.sqlite3", StringComparison.Ordinal)
            .Replace("media", "/srv/site/media", StringComparison.Ordinal)
            .Replace(":8000=8001", $"127.0.0.1:8000={port}", StringComparison.Ordinal)
            .Split(' ');
        await using var machines = new ThreeMachines
        {
            CommandTimeout = "5m",
            Site = _ => [.. flags, "--", "python3", "-c", Site, "/srv/site", $"{port}"],
        };
        await DeployAsync(machines, Page, "1.", "3.");
        await machines.UntilAsync(0, $"curl -fsS -X PUT http://127.0.0.1:8000/{Marker}");

        await AssertSqlIsClosedAsync(machines, "");
        await FollowAsync(machines, "run/run-backups.md", "Take a backup", static line =>
            !line.StartsWith("graft backup ", StringComparison.Ordinal) || line.Contains(Key, StringComparison.Ordinal)
        );
        await LoseAllAsync(machines);
        await DeployAsync(machines, Page, "1.", "3.");
        await machines.TypeAsync(0, $"graft restore {Daily} --archive-key {Key} --yes");

        Assert.Equal(
            $"row {Marker}, upload {Marker}",
            await machines.UntilAsync(1, "curl -fsS http://127.0.0.1:8000/")
        );
    }

    [Fact]
    public async Task An_application_that_embeds_nodes_keeps_its_state_and_leaks_nothing()
    {
        const string Page = "library/deploy.md";
        const string Visit = $"curl -fsS http://127.0.0.1:8000/{Marker}";
        using var tutorial = new PageSession();
        await TutorialTests.RunAsync(tutorial, PageTests.Embedding, until: "dotnet build", _bound.Token);
        await using var machines = new ThreeMachines
        {
            CommandTimeout = "5m",
            Application = (
                Directory.GetFiles(
                    Path.Join(tutorial.Root, "Visits", "bin"),
                    "Visits.dll",
                    SearchOption.AllDirectories
                )[0],
                Assert.Single(Blocks(Page, "3.")).Text
            ),
        };
        await DeployAsync(machines, Page, "2.");
        await StartAsync();
        await machines.TypeAsync(0, $"{Visit} -X POST");

        await machines.TypeAsync(0, $"graft backup stolen.backup {Stranger}", code: 4);
        await machines.TypeAsync(0, $"graft status {Stranger}", code: 4);
        await FollowAsync(machines, "library/backup.md", "Create a backup");
        await LoseAllAsync(machines);
        await DeployAsync(machines, Page, "2.");
        await FollowAsync(machines, "library/backup.md", "Restore a backup");
        await StartAsync();

        Assert.Equal("1", await machines.UntilAsync(2, Visit));

        // The page has this command in its text.
        async Task StartAsync()
        {
            foreach (int machine in Enumerable.Range(0, ThreeMachines.Count))
            {
                await machines.TypeAsync(machine, "systemctl enable --now app");
            }

            await machines.UntilAsync(0, "graft status --check --wait 1m");
            await machines.UntilAsync(0, Visit);
        }
    }

    private static string Query(string database, string token) =>
        $"""
            curl --fail-with-body -sS --cacert /etc/graft/ca.pem -H "Authorization: Bearer $(cat {token})" \
              "https://10.0.0.2:8080/{database}db/query?q=SELECT+*+FROM+notes"
            """;

    private static async Task AssertSqlIsClosedAsync(ThreeMachines machines, params string[] databases)
    {
        string[] routes = ["db/query?q=SELECT+*+FROM+notes", "db/backup", "db/backup?fmt=sql", "api/v1/changes"];
        const string Curl = "curl -s --cacert /etc/graft/ca.pem -o /dev/null -w '%{http_code}\\n'";
        string statuses = await machines.TypeAsync(
            0,
            string.Join(
                '\n',
                databases.SelectMany(database =>
                    routes
                        .Select(route => $"{Curl} 'https://10.0.0.2:8080/{database}{route}'")
                        .Append($"{Curl} https://10.0.0.2:8080/{database}v2/pipeline -d '{{\"requests\":[]}}'")
                )
            )
        );
        Assert.Equal(
            ["401"],
            statuses.Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.Ordinal)
        );
        await machines.TypeAsync(0, "! curl -fs 'http://10.0.0.2:8080/db/query?q=SELECT+1'");
        await machines.TypeAsync(0, $"graft query 'SELECT * FROM notes' {Stranger}", code: 4);
        await machines.TypeAsync(0, $"graft backup --all stolen {Stranger}", code: 4);
        await machines.TypeAsync(0, $"graft log inspect {Stranger}", code: 4);
    }

    // Only the backups and a copy of their key survive. Each backup must be useless without that key.
    private static async Task LoseAllAsync(ThreeMachines machines)
    {
        await machines.TypeAsync(0, $"cp {Key} /mnt/safe/");
        await machines.LoseAllAsync();
        await machines.TypeAsync(
            0,
            """
            (umask 077; openssl rand -hex 32 > other.key)
            for file in $(find /var/backups -type f); do
              [[ $(head -c 8 "$file") == GRAFTENC ]] || { echo "$file isn't encrypted"; exit 1; }
              ! graft decrypt "$file" stolen --archive-key other.key || exit 1
            done
            """
        );
    }

    // Decompresses the objects, because a search of their bytes would also miss a marker in plaintext.
    private async Task<int> CountObjectsWithMarkerAsync(ThreeMachines machines, ArchiveKeys keys)
    {
        using var store = new FolderStore(machines.Archive, TimeProvider.System);
        int count = 0;
        foreach (StoredObject each in (await store.ListAllAsync("", _bound.Token)).Where(static each => each.Bytes > 0))
        {
            using var content = new MemoryStream();
            try
            {
                using ObjectReader reader = await ObjectReader.OpenAsync(
                    store,
                    each.Name,
                    keys.AcceptingPlain(),
                    ObjectReader.Whole,
                    _bound.Token
                );
                byte[] buffer = new byte[ObjectReader.Whole];
                while (await reader.ReadAsync(buffer, _bound.Token) is > 0 and int read)
                {
                    await content.WriteAsync(buffer.AsMemory(0, read), _bound.Token);
                }
            }
            catch (ArchiveException) when (keys.Current is null)
            {
                // With the key, every object must be readable, so that no format escapes this search.
            }

            count += content.ToArray().AsSpan().IndexOf(Encoding.ASCII.GetBytes(Marker)) >= 0 ? 1 : 0;
        }

        return count;
    }

    // Follows the sections that set up a cluster, starting with the saved key, if any.
    private static async Task DeployAsync(ThreeMachines machines, string page, params string[] headings)
    {
        await machines.TypeAsync(0, "mkdir -p /etc/graft; cp -R /mnt/safe/. /etc/graft");
        foreach (string heading in headings)
        {
            await FollowAsync(machines, page, heading);
        }

        if (headings.Length > 1)
        {
            await machines.UntilAsync(0, "graft status --check --wait 1m");
        }
    }

    private static async Task FollowAsync(
        ThreeMachines machines,
        string page,
        string heading,
        Func<string, bool>? isWanted = null
    )
    {
        foreach (MarkdownBlock block in Blocks(page, heading).Where(static block => block.Language == "sh"))
        {
            string[] lines =
            [
                .. from line in block.Text.TrimEnd().Split('\n')
                where isWanted?.Invoke(line) ?? true
                select RestoredFile().Replace(line, _ => Daily),
            ];
            string[] commands = lines is ["#!/bin/sh", ..] ? [string.Join('\n', lines)] : lines;
            int count = block.Before.Contains("**each**", StringComparison.Ordinal) ? ThreeMachines.Count : 1;
            foreach (int machine in Enumerable.Range(0, count))
            {
                foreach (string command in commands)
                {
                    string own = command.Replace("=10.0.0.1:", $"=10.0.0.{machine + 1}:", StringComparison.Ordinal);
                    await (
                        own.StartsWith("graft status", StringComparison.Ordinal)
                            ? machines.UntilAsync(machine, own)
                            : machines.TypeAsync(machine, own)
                    );
                }
            }

            machines.CopySettings();
        }
    }

    private static IReadOnlyList<MarkdownBlock> Blocks(string page, string heading) =>
        MarkdownBlock.Of(
            Assert.Single(File.ReadAllText(Path.Join(SourceTree.Root, "docs", page)).Split("\n## "), section =>
                section.StartsWith(heading, StringComparison.Ordinal)
            )
        );

    [GeneratedRegex(@"(?<=^graft restore )\S+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex RestoredFile();
}
