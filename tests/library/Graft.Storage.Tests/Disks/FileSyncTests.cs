using Microsoft.Win32.SafeHandles;

namespace Graft.Storage.Tests.Disks;

public sealed class FileSyncTests
{
    [Theory]
    [InlineData(FaultyCalls.EIO, true)]
    [InlineData(FaultyCalls.ENOSPC, true)]
    [InlineData(FaultyCalls.EROFS, true)]
    [InlineData(FaultyCalls.EINVAL, false)]
    [InlineData(FaultyCalls.EINTR, false)]
    public void An_fsync_fails_if_it_may_have_lost_data(int error, bool fails)
    {
        using var directory = new TemporaryDirectory();
        string path = Path.Join(directory.Path, "backup");
        using SafeFileHandle file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);

        Exception? ofFile = Record.Exception(() => FileSync.Flush(file, path, FailingOnce(error)));
        Exception? ofName = Record.Exception(() => FileSync.FlushName(path, FailingOnce(error)));

        Type? expected = fails ? typeof(IOException) : null;
        Assert.Equal((expected, expected), (ofFile?.GetType(), ofName?.GetType()));
    }

    private static FaultyCalls FailingOnce(int error)
    {
        var calls = new FaultyCalls();
        calls.Fail(nameof(calls.Flush), error);
        calls.Fail(nameof(calls.FlushDirectory), error);
        return calls;
    }
}
