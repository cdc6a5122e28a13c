using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Three machines that replicate a directory with uploads and a database that Graft discovers.</summary>
public sealed class DirectoryTests
{
    // Saves files as web applications do, and records their hashes. The last commit depends on all of them.
    private const string Upload = """
        import hashlib, os, sqlite3, sys
        db = sqlite3.connect('site/app.db')
        draft = os.open('site', os.O_TMPFILE | os.O_WRONLY)
        os.link(f'/proc/self/fd/{draft}', 'linked', dst_dir_fd=os.open('site', os.O_RDONLY))
        db.execute('CREATE TABLE uploads(path, hash)')
        os.write(draft, b'late')
        os.close(draft)
        db.execute('INSERT INTO uploads VALUES (?, ?)', ('site/linked', hashlib.sha256(b'late').hexdigest()))
        def save(path, megabytes):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            digest = hashlib.sha256()
            with open('site/upload.tmp', 'wb') as file:
                for size in [1 << 20] * megabytes + [1000]:
                    chunk = os.urandom(size); file.write(chunk); digest.update(chunk)
            os.rename('site/upload.tmp', path)
            db.execute('INSERT INTO uploads VALUES (?, ?)', (path, digest.hexdigest()))
        for n in range(int(sys.argv[1])): save(f'site/uploads/{n % 100}/{n}', 0)
        save('site/video/large', int(sys.argv[2]))
        open('site/app.log', 'w').write('local')
        db.commit()
        print('saved')
        """;

    private const string Check = """
        import hashlib, os, sqlite3
        def digest(path):
            result = hashlib.sha256()
            with open(path, 'rb') as file:
                while chunk := file.read(1 << 20): result.update(chunk)
            return result.hexdigest()
        rows = sqlite3.connect('site/app.db').execute('SELECT * FROM uploads').fetchall()
        print(sum(digest(path) == hash for path, hash in rows), open('site/key').read(), os.path.exists('site/app.log'))
        """;

    [Fact]
    [Trait("Tier", "All")]
    public async Task Confirmed_uploads_survive_the_loss_of_the_machine()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        (int files, int megabytes) = TestTier.Size((200, 4), (200, 4), (100_000, 2048));
        using CancellationTokenSource bound = HangLimit.Start();
        string root = Directory.CreateTempSubdirectory("graft-directories-").FullName;
        string[] nodes = [.. Enumerable.Range(0, 3).Select(static _ => $"{PageSession.FindPort()}")];
        string[] options = ["-c", string.Join(',', nodes), "--data", "data", "--files", "site", "--exclude", "*.log"];
        List<ProgramMachine> machines =
        [
            .. nodes.Select(
                (node, at) =>
                    new ProgramMachine(
                        Directory.CreateDirectory(Path.Join(root, $"machine{at}")).FullName,
                        ["run", node, .. options, "--", "sleep", "6000"]
                    )
            ),
        ];
        string site = Directory.CreateDirectory(Path.Join(machines[1].Directory, "site")).FullName;
        await File.WriteAllTextAsync(Path.Join(site, "key"), "adopted", bound.Token);

        try
        {
            machines.ForEach(static machine => machine.Start());
            (ProgramMachine leader, _) = await RunPythonAsync(
                machines,
                [Upload, $"{files}", $"{megabytes}"],
                bound.Token
            );
            await leader.DisposeAsync();
            machines.Remove(leader);
            (_, string found) = await RunPythonAsync(machines, [Check], bound.Token);

            Assert.Equal($"{files + 2} adopted False", found.Trim());
        }
        finally
        {
            foreach (ProgramMachine machine in machines)
            {
                await machine.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    // With -q, graft exec does nothing on a machine that doesn't run the application.
    private static async Task<(ProgramMachine Machine, string Output)> RunPythonAsync(
        List<ProgramMachine> machines,
        string[] arguments,
        CancellationToken cancellation
    )
    {
        for (int at = 0; ; at = (at + 1) % machines.Count)
        {
            string[] command = ["exec", "-q", "--data", "data", "--", "python3", "-c", .. arguments];
            GraftCommand ended = await GraftCommand.RunAsync("", command, cancellation, machines[at].Directory);
            Assert.False(ended.Error.Contains("Traceback", StringComparison.Ordinal), ended.Error + machines[at].Said);
            if (ended.Out.Length > 0)
            {
                return (machines[at], ended.Out);
            }

            await Task.Delay(GraftCommand.PollInterval, cancellation);
        }
    }
}
