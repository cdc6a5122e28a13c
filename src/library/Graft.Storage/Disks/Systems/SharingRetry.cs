namespace Graft.Storage;

/// <summary>Repeats a Windows call while another handle to the file prevents it.</summary>
/// <remarks>
/// Virus scanners, indexers and backup tools open files without sharing them. A call that fails for this reason has no
/// effect, so it is safe to repeat. While it waits, the rest of the node sees a slow disk.
/// </remarks>
/// <param name="sleep">Blocks the calling thread.</param>
internal sealed class SharingRetry(Action<TimeSpan> sleep)
{
    internal const int ERROR_SHARING_VIOLATION = 32;
    private const int ERROR_USER_MAPPED_FILE = 1224;

    /// <summary>After this time the call fails, because an error is easier to diagnose than a hang.</summary>
    internal static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(100);

    internal static bool IsConflict(int error) => error is ERROR_SHARING_VIOLATION or ERROR_USER_MAPPED_FILE;

    /// <summary>Returns the first result that isn't a conflict, or the last one if the conflict persists.</summary>
    internal SystemResult Run(Func<SystemResult> call)
    {
        SystemResult result = call();
        TimeSpan pause = TimeSpan.FromMilliseconds(1);
        for (TimeSpan waited = TimeSpan.Zero; IsConflict(result.Error) && waited < Limit; waited += pause)
        {
            pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
            sleep(pause);
            result = call();
        }

        return result;
    }
}
