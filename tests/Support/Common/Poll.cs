using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Graft.Testing;

/// <summary>Waits for a state that no event announces, and fails the test at the <see cref="HangLimit"/>.</summary>
/// <remarks>
/// Poll only for a state that lasts once it is reached, because a slow machine can miss any other. A failure quotes the
/// condition, followed by the result of the optional <c>describe</c> argument, such as a node's log.
/// </remarks>
internal static class Poll
{
    private const double PauseMillisecondsMin = 5;
    private const double PauseMillisecondsMax = 500;

    /// <summary>Blocks the thread until the condition is true.</summary>
    internal static void Until(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string source = ""
    )
    {
        if (!SpinWait.SpinUntil(condition, HangLimit.Duration))
        {
            throw new TimeoutException($"Timed out waiting for {source}\n{describe?.Invoke()}");
        }
    }

    internal static Task UntilAsync(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string source = ""
    ) => UntilAsync(() => Task.FromResult(condition()), describe, source);

    internal static Task UntilAsync(
        Func<Task<bool>> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string source = ""
    ) => UntilAsync(condition, static isTrue => isTrue, describe, source);

    /// <summary>Repeats a query until its result meets the condition, and returns that result.</summary>
    internal static async Task<T> UntilAsync<T>(
        Func<Task<T>> query,
        Func<T, bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string source = ""
    )
    {
        using CancellationTokenSource limit = HangLimit.Start();
        T? last = default;
        try
        {
            while (true)
            {
                long began = Stopwatch.GetTimestamp();
                last = await query().WaitAsync(limit.Token);
                if (condition(last))
                {
                    return last;
                }

                // An expensive query, such as one that starts a process, must not occupy a core.
                double cost = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
                await Task.Delay((int)Math.Clamp(4 * cost, PauseMillisecondsMin, PauseMillisecondsMax), limit.Token);
            }
        }
        catch (OperationCanceledException late) when (!TestContext.Current.CancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"Timed out waiting for {source}\nThe last result was: {last}\n{describe?.Invoke()}",
                late
            );
        }
    }
}
