using Grpc.Core;

namespace Graft.Grpc;

/// <summary>Derives a node call's timeout from the gRPC deadline.</summary>
internal static class CallTime
{
    private static readonly TimeSpan MarginMax = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    /// <summary>
    /// Returns the caller's remaining time, less a margin so that the outcome can be reported before the deadline.
    /// Returns zero, which selects the node's default, if the caller set no deadline.
    /// </summary>
    internal static TimeSpan Left(ServerCallContext context, TimeProvider time)
    {
        if (context.Deadline == DateTime.MaxValue)
        {
            return TimeSpan.Zero;
        }

        TimeSpan left = context.Deadline - time.GetUtcNow().UtcDateTime;
        TimeSpan margin = left / 10;
        left -= margin < MarginMax ? margin : MarginMax;
        TimeSpan minimum = TimeSpan.FromMilliseconds(1);
        return left < minimum ? minimum
            : left > Longest ? Longest
            : left;
    }
}
