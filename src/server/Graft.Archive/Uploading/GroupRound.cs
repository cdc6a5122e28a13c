using System.Runtime.ExceptionServices;

namespace Graft.Archive;

/// <summary>Runs one step of archiving for each group, so that one group's failure doesn't stop the others.</summary>
internal sealed class GroupRound(Func<IArchivedGroup, GroupUpkeep> upkeepOf)
{
    // During an outage of the store, every further group would wait for its own timeout. The groups that failed
    // come last in the next round, so errors that affect only them can't keep it from reaching the others.
    private const int StoreFailuresMax = 3;

    private long _failures;

    /// <summary>Throws the first failure at the end of the round.</summary>
    internal async Task RunAsync(IEnumerable<IArchivedGroup> groups, Func<IArchivedGroup, Task> work) =>
        ThrowIfFailed(await TryRunAsync(groups, work));

    /// <summary>Returns the first failure, or throws it if no group has succeeded.</summary>
    internal async Task<Exception?> TryRunAsync(IEnumerable<IArchivedGroup> groups, Func<IArchivedGroup, Task> work)
    {
        (Exception? failure, Exception? unavailable, bool hasWorked) = (null, null, false);
        int storeFailures = 0;
        foreach (IArchivedGroup group in groups.OrderBy(each => upkeepOf(each).LastFailure))
        {
            try
            {
                await work(group);
                hasWorked = true;
            }
            catch (GraftException exception)
            {
                unavailable = exception;
                upkeepOf(group).LastFailure = Interlocked.Increment(ref _failures);
            }
            catch (Exception exception) when (exception is not (OperationCanceledException or ArchiveConflictException))
            {
                failure ??= exception;
                upkeepOf(group).LastFailure = Interlocked.Increment(ref _failures);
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
