using System.Text.Json;
using Graft.Network;
using Graft.Run.Files;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary><c>graft restore --deleted</c>, and the reports on the trash.</summary>
public sealed class DeletedRestoreTests
{
    public DeletedRestoreTests() => Prerequisite.RequireLinuxX64();

    [Theory]
    [InlineData("missing argument for graft restore: file", "restore")]
    [InlineData("--deleted: expected a duration from 0s to 30d", "restore --deleted 5")]
    [InlineData("--deleted: expected a duration from 0s to 30d", "restore --deleted 31d")]
    [InlineData("can't be combined with a backup", "restore backup.db --deleted 5m")]
    [InlineData("can't be combined with --files", "restore --deleted 5m --files data")]
    [InlineData("can't be combined with --database", "restore --deleted 5m --database shop")]
    [InlineData("with --to can't be combined with --dry-run", "restore --deleted 5m --to out --dry-run")]
    [InlineData("--keep-deleted: expected a duration", "run --files data --keep-deleted -1h -- app")]
    [InlineData("--keep-deleted requires --files", "run --database app.db --keep-deleted 1h -- app")]
    public async Task An_invalid_command_line_is_a_usage_error(string expected, string typed)
    {
        TestTerminal terminal = await new TestTerminal().ExpectAsync((int)FailureCode.Usage, typed.Split(' '));

        Assert.Contains(expected, terminal.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Only_a_confirmed_restore_with_something_to_do_stops_the_application()
    {
        await using ApplicationServer node = await StartAsync();
        int stops = node.Stops;

        TestTerminal plan = await node.RunAsync("restore", "--deleted", "1h", "--dry-run");
        TestTerminal nothing = await node.RunAsync("restore", "--deleted", "1m", "--yes");
        await node.RunAsync(FailureCode.Refused, "restore", "--deleted", "1h");
        Assert.Equal(stops, node.Stops);
        TestTerminal restore = await node.RunAsync("restore", "--deleted", "1h", "--yes");

        Assert.StartsWith("plan: stop the application, restore 1 file (3 B)", plan.Out, StringComparison.Ordinal);
        Assert.Contains("  data/photo\nskipped 1 path", plan.Out, StringComparison.Ordinal);
        Assert.Contains("nothing to restore from the last 1 min", nothing.Out, StringComparison.Ordinal);
        Assert.StartsWith("restored 1 file (3 B) at index", restore.Out, StringComparison.Ordinal);
        Assert.True(node.Tree.TryFind(TreePath.Of("data/photo"), out _));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_copy_has_the_deleted_versions_and_a_backup_has_none()
    {
        await using ApplicationServer node = await StartAsync();
        int stops = node.Stops;

        await node.RunAsync("restore", "--deleted", "1h", "--to", node.PathOf("copy"));
        await node.RunAsync(FailureCode.Refused, "restore", "--deleted", "1h", "--to", node.PathOf("copy"));
        await node.RunAsync("backup", "--all", node.PathOf("backup"));

        Assert.Equal(["data/photo=old", "data/taken=old"], ReadFiles(node.PathOf("copy")));
        Assert.Equal(["data/taken="], ReadFiles(node.PathOf("backup")));
        Assert.Equal((stops, 2), (node.Stops, node.Tree.TrashSize.Files));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Only_a_copy_has_the_paths_that_were_excluded_after_their_deletion()
    {
        await using ApplicationServer node = await StartAsync();
        TreePath stored = TrashFolder.List(node.Tree)[0].Path.Child("data/secret.log"u8);
        await node.MaintainAsync(
            async (run, _) =>
            {
                TreeBatch batch = run.NewBatch();
                batch.TryAddPublish(stored, new EntryAttributes(0x180, 0, 0, 0), size: 0, upload: 0, blocks: 0);
                await run.SendAsync(batch);
            },
            CancellationToken.None
        );

        TestTerminal restore = await node.RunAsync("restore", "--deleted", "1h", "--yes");
        await node.RunAsync("restore", "--deleted", "1h", "--to", node.PathOf("copy"));

        Assert.StartsWith("restored 1 file ", restore.Out, StringComparison.Ordinal);
        Assert.False(node.Tree.TryFind(TreePath.Of("data/secret.log"), out _));
        Assert.Contains("data/secret.log=", ReadFiles(node.PathOf("copy")));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_deletions_of_a_wipe_can_be_accepted()
    {
        await using ApplicationServer node = await StartAsync();
        await node.MaintainAsync(
            static (run, _) => new BatchSender(run, TimeProvider.System).ApplyAsync(Trash.PlanAwaiting(true)).AsTask(),
            CancellationToken.None
        );
        Assert.Contains("\"awaits_restore\":true", await node.SendAsync("/api/v1/program"), StringComparison.Ordinal);

        await node.RunAsync("restore", "--deleted", "0s", "--yes");

        Assert.Equal((false, 2), (node.Tree.IsRestoring, node.Tree.TrashSize.Files));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_trash_does_not_finish_an_interrupted_restore_of_a_backup()
    {
        await using ApplicationServer node = await StartAsync();
        node.InterruptsAfter = 2;
        await node.RunAsync(FailureCode.UnknownOutcome, "restore", node.PathOf("in"), "--yes", "--no-safety-copy");

        TestTerminal restore = await node.RunAsync(FailureCode.Error, "restore", "--deleted", "0s", "--yes");

        Assert.Contains("a restore had not finished", restore.Talk, StringComparison.Ordinal);
        Assert.True(node.Tree.IsRestoring);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Status_and_doctor_show_the_size_and_the_reach()
    {
        await using ApplicationServer node = await StartAsync();
        node.Report = static vitals => vitals with { Program = "site", ProgramState = ProgramState.Up };

        TestTerminal status = await node.RunAsync("status");
        TestTerminal doctor = await node.RunAsync("doctor");
        using var json = JsonDocument.Parse((await node.RunAsync("status", "-o", "json")).Out);

        const string Contents = "trash has 2 deleted files (6 B), and reaches back 3";
        Assert.Contains(Contents, status.Out, StringComparison.Ordinal);
        Assert.Contains(Contents, doctor.Out, StringComparison.Ordinal);
        JsonElement trash = json.RootElement.GetProperty("application").GetProperty("trash");
        Assert.Equal(
            (2, 86_400),
            (trash.GetProperty("files").GetInt32(), trash.GetProperty("retentionSeconds").GetInt32())
        );
    }

    private static IEnumerable<string> ReadFiles(string directory) =>
        Directory
            .GetFiles(directory, "*", SearchOption.AllDirectories)
            .Select(path => $"{Path.GetRelativePath(directory, path)}={File.ReadAllText(path)}")
            .Order(StringComparer.Ordinal);

    // Starts a node on which two files were deleted half an hour ago. A new file has the path of one.
    private static async Task<ApplicationServer> StartAsync()
    {
        ApplicationServer node = await ApplicationServer.StartAsync("data");
        Array.ForEach(["in/data/photo", "in/data/taken"], name => node.WriteFile(name, "old"));
        await node.RestoreAsync(node.PathOf("in"));
        TreePath folder = TrashFolder.Create(TimeProvider.System.GetUtcNow().AddMinutes(-30), 1).Path;
        await node.MaintainAsync(
            async (run, _) =>
            {
                TreeBatch batch = run.NewBatch();
                var attributes = new EntryAttributes(0x1ED, 0, 0, 0);
                Array.ForEach([TreePath.Trash, TrashFolder.Parent, folder], path =>
                    batch.TryAddDirectory(path, default)
                );
                batch.TryAddMove(TreePath.Of("data"), folder.Child("data"u8));
                batch.TryAddDirectory(TreePath.Of("data"), attributes);
                batch.TryAddPublish(TreePath.Of("data/taken"), attributes, size: 0, upload: 0, blocks: 0);
                Assert.Equal(PageOutcome.Done, (await run.SendAsync(batch)).Outcome);
            },
            CancellationToken.None
        );
        return node;
    }
}
