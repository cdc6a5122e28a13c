using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Logs the changes of health conditions. Not thread-safe.</summary>
/// <remarks>
/// A problem is logged once two consecutive evaluations report it, so that a start or an election causes no message.
/// It is repeated daily.
/// </remarks>
internal sealed partial class HealthLog(Action<Action<ILogger>> write)
{
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromDays(1);

    private readonly SortedDictionary<string, (Condition Condition, TimeSpan At)> _logged = new(StringComparer.Ordinal);
    private IReadOnlyList<HealthProblem> _previous = [];

    /// <param name="problems">The result of a periodic evaluation.</param>
    /// <param name="now">The time of a monotonic clock.</param>
    internal void Record(IReadOnlyList<HealthProblem> problems, TimeSpan now)
    {
        foreach (string key in _logged.Keys.Where(key => problems.All(each => each.Key != key)).ToArray())
        {
            Condition ended = _logged[key].Condition;
            _logged.Remove(key);
            write(logger => Log.Ended(logger, ended.Id, ended.Reason));
        }

        foreach (HealthProblem problem in problems.Where(problem => _previous.Any(each => each.Key == problem.Key)))
        {
            if (
                !_logged.TryGetValue(problem.Key, out (Condition Condition, TimeSpan At) last)
                || last.Condition.State != problem.Condition.State
                || (last.Condition.IsRoutine && !problem.Condition.IsRoutine)
                || now - last.At >= RepeatInterval
            )
            {
                _logged[problem.Key] = (problem.Condition, now);
                Write(problem);
            }
        }

        _previous = problems;
    }

    private void Write(HealthProblem problem)
    {
        Condition condition = problem.Condition;
        string remedy = problem.Remedy.TrimEnd('.') + (condition.Command.Length > 0 ? $" ({condition.Command})" : "");
        Action<ILogger, string, string, string, string> log =
            condition.Kind == CertificateRules.Certificate ? Log.Certificate
            : condition.State == ConditionState.Failing && !condition.IsRoutine ? Log.Failing
            : Log.Warning;
        write(logger => log(logger, condition.Id, condition.StateKey, condition.Reason, remedy));
    }

    private static partial class Log
    {
        private const string Format = "Health condition {Condition} ({State}): {Reason}. Remedy: {Remedy}.";

        // The released ID of the warning about an expiring certificate.
        [LoggerMessage(1404, LogLevel.Warning, Format)]
        internal static partial void Certificate(
            ILogger logger,
            string condition,
            string state,
            string reason,
            string remedy
        );

        [LoggerMessage(1511, LogLevel.Error, Format)]
        internal static partial void Failing(
            ILogger logger,
            string condition,
            string state,
            string reason,
            string remedy
        );

        [LoggerMessage(1512, LogLevel.Warning, Format)]
        internal static partial void Warning(
            ILogger logger,
            string condition,
            string state,
            string reason,
            string remedy
        );

        [LoggerMessage(
            1513,
            LogLevel.Information,
            "Health condition {Condition} is no longer reported. It was: {Reason}."
        )]
        internal static partial void Ended(ILogger logger, string condition, string reason);
    }
}
