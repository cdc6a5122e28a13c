namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests runs in which no application starts.</summary>
[Trait("Tier", "All")]
public sealed class StartTests : IDisposable
{
    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void An_idle_run_serves_commands_until_it_is_stopped()
    {
        _folder.Options = ["--idle"];
        using NodeDouble node = _folder.Start("echo", "started");
        using var typed = new TypedLine(
            node,
            _folder.Folder,
            "$GRAFT python3 -c 'import sqlite3; sqlite3.connect(\"app.db\").execute(\"create table t(a)\")'"
        );
        Assert.Equal(0, typed.WaitForExitCode());

        node.Send(NodeMessage.Stop, 0, 60_000);

        Assert.Equal((0, ""), (node.WaitForExit(), node.Output));
        _folder.AssertCopied();
    }

    [Fact]
    public void An_idle_run_ends_with_its_lease()
    {
        _folder.Options = ["--idle"];
        using NodeDouble node = _folder.Start();
        using var typed = new TypedLine(node, _folder.Folder, "$GRAFT true");
        Assert.Equal(0, typed.WaitForExitCode());

        node.Send(NodeMessage.Lease, 0, 0);

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());
    }

    [Fact]
    public void The_node_learns_why_the_application_could_not_be_executed()
    {
        using NodeDouble node = _folder.Start("./missing");

        Assert.Equal(127, node.WaitForExit());

        Assert.Equal("./missing: No such file or directory", node.Failure);
    }

    [Fact]
    public void The_node_learns_why_the_supervisor_failed()
    {
        File.CreateSymbolicLink(Path.Join(_folder.Folder, "loop"), "loop");
        _folder.Options = ["--files", $"loop={_folder.Folder}/loop", "--track-writes"];
        _folder.Lease = TimeSpan.Zero;
        using NodeDouble node = _folder.Start("true");

        Assert.Equal(SupervisorCommand.Failed, node.WaitForExit());

        Assert.Contains("too many levels of symbolic links", node.Failure, StringComparison.Ordinal);
    }
}
