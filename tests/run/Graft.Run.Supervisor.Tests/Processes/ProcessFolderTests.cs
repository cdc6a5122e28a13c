namespace Graft.Run.Supervisor.Tests;

public sealed class ProcessFolderTests
{
    [Fact]
    public void A_file_of_a_process_that_ends_while_it_is_read_is_no_failure_of_the_supervisor()
    {
        Span<byte> start = stackalloc byte[16];

        // A directory can also be opened but not read.
        Assert.False(Linux.TryReadStart("/proc/self\0"u8, start));
    }

    [Fact]
    public void The_parent_of_a_process_is_found_whatever_its_name_is()
    {
        var tree = new ProcessTree();

        tree.Read();

        Assert.Contains(Environment.ProcessId, tree.Processes);
        Assert.Contains(tree.ParentOf(Environment.ProcessId), tree.Processes);
        Assert.False(tree.IsDescendant(Environment.ProcessId));
    }
}
