using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>A request feature that records how long a starting node has held the request.</summary>
/// <param name="Duration">The time to deduct from the request's timeout.</param>
/// <param name="HasTimedOut">Whether the wait has used the whole timeout.</param>
internal sealed record HeldTime(TimeSpan Duration, bool HasTimedOut)
{
    /// <summary>Returns the rest of a timeout. A positive one stays positive, because zero means the default.</summary>
    internal static TimeSpan Deduct(HttpContext context, TimeSpan timeout) =>
        timeout > TimeSpan.Zero && context.Features.Get<HeldTime>() is { } held
            ? WaitTime.Clamp(timeout - held.Duration)
            : timeout;
}
