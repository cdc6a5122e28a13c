using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Reports that a restore's temporary files don't fit, which must not look like a damaged backup.</summary>
internal static class ScratchSpaceFailure
{
    internal static Failure Full =>
        new(FailureCode.Error, "the disk is full, so nothing was restored")
        {
            Facts =
            [
                "a restore needs free disk space of up to four times the database size, in the directory of the "
                    + "--to file or, without --to, in the temporary directory",
            ],
            Hints = ["TMPDIR=DIRECTORY graft ..., to use a different temporary directory"],
        };

    internal static bool IsFull(Exception failed)
    {
        for (Exception? cause = failed; cause is not null; cause = cause.InnerException)
        {
            if (
                cause
                    is DiskException { Error: DiskError.NoSpace }
                        or RejectedException { Reason: RejectReason.DiskFull }
                || (cause is SqliteException sqlite && ResultCode.Primary(sqlite.Code) == ResultCode.Full)
                || (cause is IOException system && DiskException.ErrorOf(system) == DiskError.NoSpace)
            )
            {
                return true;
            }
        }

        return false;
    }
}
