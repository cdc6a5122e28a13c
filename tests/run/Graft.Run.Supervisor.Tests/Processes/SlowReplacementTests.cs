using System.Globalization;
using System.Text;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests replacements of a database that overlap with the supervisor's polls.</summary>
[Trait("Tier", "All")]
public sealed class SlowReplacementTests : IDisposable
{
    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };

    public SlowReplacementTests() => File.WriteAllBytes(Template, DatabaseHeader.CreateEmpty());

    private string Template => Path.Join(_folder.Folder, "template.db");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("running", PendingReplacements.MillisecondsMin, true)]
    [InlineData("running", PendingReplacements.MillisecondsMax, false)]
    [InlineData("in its next call", PendingReplacements.MillisecondsMin, false)]
    [InlineData("gone", PendingReplacements.MillisecondsMin, false)]
    public void A_replacement_stays_pending_while_its_thread_may_be_in_the_call(string state, int now, bool isPending)
    {
        byte[] path = Encoding.UTF8.GetBytes(Template);
        string own = Path.GetFileName(new DirectoryInfo("/proc/thread-self").LinkTarget)!;
        int thread = state == "gone" ? int.MaxValue : int.Parse(own, CultureInfo.InvariantCulture);
        var pending = new PendingReplacements();

        pending.Add(path, DatabasePath.Examine(path).Stamp, thread, now: 0);

        Assert.Equal(isPending, pending.Contains(path, state == "in its next call" ? thread : 0, now));
    }

    [Theory]
    [InlineData("app.db-journal")]
    [InlineData("app.db-wal")]
    public void A_database_is_not_sent_while_its_sidecar_is_being_copied(string sidecar)
    {
        using NodeDouble node = _folder.StartWith(
            ["app.db", "later.db"],
            "sh",
            "-c",
            $"exec 3> {sidecar}; cp template.db app.db; cp template.db later.db; read line; exec 3>&-; read line"
        );

        // The polls that found the later database have examined the first one too.
        node.WaitFor(() => node.Copies[1].Exists);

        Assert.False(node.Copies[0].Exists);
        node.Type("finish the copy");
        node.WaitFor(() => node.Copies[0].Exists);
    }

    [Theory]
    [InlineData("app.db-journal")]
    [InlineData("app.db-wal")]
    public void The_exit_of_a_command_does_not_send_a_database_whose_sidecar_is_being_copied(string sidecar)
    {
        using NodeDouble node = _folder.Start("sh", "-c", $"exec 3> {sidecar}; cp template.db app.db; echo ready; cat");
        node.WaitFor(() => node.Output == "ready\n");

        using var command = new TypedLine(node, _folder.Folder, "$GRAFT true");

        Assert.Equal((1, false), (command.WaitForExitCode(), node.Copies[0].Exists));
        Assert.Contains("is not a complete SQLite database", command.ReadAll().Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_succeeds_if_a_hot_journal_has_disappeared_since_the_last_poll()
    {
        File.Copy(Template, _folder.Database);
        File.WriteAllText(_folder.Database + "-journal", "hot");
        using NodeDouble node = _folder.Start("cat");
        using var command = new TypedLine(node, _folder.Folder, "$GRAFT sh -c 'echo ready; read line'");
        command.ReadLine();

        // This has the effect of the command's own unlink, if a poll runs just before the kernel executes that call.
        File.Delete(_folder.Database + "-journal");
        command.Type("exit");

        Assert.Equal((0, "", 1), (command.WaitForExitCode(), command.ReadAll().Errors, node.Commits));
    }
}
