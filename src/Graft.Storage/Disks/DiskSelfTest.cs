using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>Checks at startup that fsync can be trusted in the data directory.</summary>
/// <remarks>
/// <para>
/// <b>What it verifies.</b> Files can be created, written, fsynced, read back through a second handle and deleted.
/// Directories can be fsynced, which some network and user-space file systems don't support. On macOS, the file system
/// supports F_FULLFSYNC. A failed fsync raises an exception: the test provokes one through the normal code path, on a
/// handle that does not support fsync. This detects a runtime, library or build that ignores the result (as .NET 10.0's
/// own flush does on Linux) before any write is acknowledged.
/// </para>
/// <para>
/// <b>What it cannot verify.</b> A successful fsync may not have reached the medium: a drive, controller or hypervisor
/// that acknowledges from volatile memory passes, and only a power failure reveals it. Device errors can't be provoked
/// without privileges, so tests inject EIO and ENOSPC into this code instead. The data is read back from the page
/// cache, so a match shows only that reads and writes agree. On Windows the directory check does nothing, because there
/// is no directory fsync.
/// </para>
/// </remarks>
public static class DiskSelfTest
{
    private const string FileName = "self-test";

    /// <summary>
    /// Runs the test. Creates the data directory if needed, and a temporary file named <c>self-test</c>.
    /// </summary>
    /// <remarks>
    /// The caller must hold the directory lock, because concurrent runs would delete each other's file. Blocks until
    /// the disk I/O completes.
    /// </remarks>
    /// <param name="disk">The data directory.</param>
    /// <returns>The result. Disk failures of any kind are reported in it, not thrown.</returns>
    public static DiskSelfTestResult Run(FileDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        try
        {
            return new DiskSelfTestResult(WriteAndReadBack(disk) ?? FailAFlush(disk) ?? CleanUp(disk));
        }
        catch (DiskException full) when (full.Error == DiskError.NoSpace)
        {
            // A full disk is no evidence of unreliable fsync, and a node that refused to start would be missing from
            // elections.
            return new DiskSelfTestResult(null);
        }
        catch (DiskException failure)
        {
            return new DiskSelfTestResult($"The data directory can't be trusted with data. {failure.Message}");
        }
    }

    private static string? WriteAndReadBack(FileDisk disk)
    {
        byte[] text = Encoding.UTF8.GetBytes(
            "Graft writes this file to see whether the directory can be trusted, and deletes it.\n"
        );
        disk.CreateDirectory("");
        disk.DeleteIfExists(FileName);
        using (IDiskFile file = disk.Open(FileName, DiskAccess.Create))
        {
            file.Write([text.AsMemory(0, 10), text.AsMemory(10)], 0);
            file.Flush();
        }

        disk.FlushDirectory("");
        byte[] found = new byte[text.Length + 1];
        using IDiskFile again = disk.Open(FileName, DiskAccess.Read);
        int length = again.Read(found, 0);
        return found.AsSpan(0, length).SequenceEqual(text)
            ? null
            : $"The data directory can't be trusted with data. {text.Length} bytes were written and flushed, and {length} came back that differ from them.";
    }

    private static string? FailAFlush(FileDisk disk)
    {
        SystemResult opened = disk.OpenUnflushable(FileName, out SafeFileHandle handle);
        using MachineFile file = new(disk.Calls, handle, "the handle of the self-test");
        if (opened.Failed)
        {
            return $"Whether a failed flush is reported could not be tested: {disk.Calls.Describe(opened.Error)}.";
        }

        try
        {
            file.Flush();
        }
        catch (DiskException)
        {
            return null;
        }

        return "A flush that must fail succeeded: this runtime or its C library swallows the result, and no flush can be believed.";
    }

    private static string? CleanUp(FileDisk disk)
    {
        disk.Delete(FileName);
        disk.FlushDirectory("");
        return null;
    }
}
