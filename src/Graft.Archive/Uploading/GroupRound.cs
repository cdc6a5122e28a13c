using System.Runtime.ExceptionServices;

namespace Graft.Archive;

/// <summary>Runs one step of archiving for each group, so that one group's failure doesn't stop the others.</summary>
internal static class GroupRound
{
    // During an outage of the store, every further group would wait for its own timeout.
    private const int StoreFailuresMax = 3;

    /// <summary>Throws the first failure at the end of the round.</summary>
    internal static async Task RunAsync(IEnumerable<IArchivedGroup> groups, Func<IArchivedGroup, Task> work) =>
        ThrowIfFailed(await TryRunAsync(groups, work));

    /// <summary>Returns the first failure, or throws it if no group has succeeded.</summary>
    internal static async Task<Exception?> TryRunAsync(
        IEnumerable<IArchivedGroup> groups,
        Func<IArchivedGroup, Task> work
    )
    {
        (Exception? failure, Exception? unavailable, bool hasWorked) = (null, null, false);
        int storeFailures = 0;
        foreach (IArchivedGroup group in groups)
        {
            try
            {
                await work(group);
                hasWorked = true;
            }
            catch (GraftException exception)
            {
                unavailable = exception;
            }
            catch (Exception exception) when (exception is not (OperationCanceledException or ArchiveConflictException))
            {
                failure ??= exception;
                if (exception is ArchiveException { IsOfObject: false } && ++storeFailures == StoreFailuresMax)
                {
                    break;
                }
            }
        }

        ThrowIfFailed(hasWorked ? null : failure ?? unavailable);
        return failure;
    }

    internal static void ThrowIfFailed(Exception? failure)
    {
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }
}
