using Graft.Consensus;
using Graft.Run.Files;
using Graft.Run.Files.Tests;
using Graft.Run.Supervisor;
using Graft.Storage;

namespace Graft.Run.Tests;

public sealed class TreeRestoreTests
{
    [Fact]
    public async Task A_full_tree_can_be_replaced_by_a_backup_with_new_roots()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        var limits = new TreeLimits { EntriesMax = 3 };
        var options = new PageOptions
        {
            Directory = "/",
            Disk = new MemoryDisk(),
            Inline = true,
            Limits = limits,
        };
        await using var machine = new PageStateMachine(options, TimeProvider.System);
        await machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), ProgramNode.Pages));
        var log = new DirectLog(machine);
        await log.WriteAsync(PageCommand.Switch, token);
        byte[] page = DatabaseHeader.CreateEmpty();
        TreeItem database = Item("app.db", TreeEntryKind.Database) with
        {
            Size = page.Length,
            Source = (offset, to) =>
            {
                int count = Math.Min(to.Length, page.Length - (int)offset);
                page.AsSpan((int)offset, count).CopyTo(to);
                return count;
            },
        };
        TreeItem data = Item("data", TreeEntryKind.Directory);
        await RestoreAsync(data, Item("data/a", TreeEntryKind.File), Item("data/b", TreeEntryKind.File));

        await RestoreAsync(database, data, Item("keys", TreeEntryKind.Directory));

        Assert.Null(ProgramData.WhyIncomplete(machine.Tree));
        Assert.Equal([database.Path], machine.Tree.ListDatabases());

        async Task RestoreAsync(params TreeItem[] items)
        {
            PageRun run = await new PageLog(log, TimeProvider.System).BeginRunAsync(token);
            await new TreeRestore(run, machine, token) { Limits = limits }.ReplaceRootsAsync(
                items,
                items.ToDictionary(static item => item.Path, static item => item.Kind)
            );
        }
    }

    private static TreeItem Item(string path, TreeEntryKind kind) =>
        new(TreePath.Of(path), kind, default, 0, TreeItem.Nothing);
}
