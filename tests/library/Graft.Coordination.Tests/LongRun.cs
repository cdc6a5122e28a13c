using System.Diagnostics;
using System.Globalization;

namespace Graft.Coordination.Tests;

/// <summary>Runs random scenarios for the duration set by <c>GRAFT_MODEL_MINUTES</c> (tests/README.md).</summary>
internal static class LongRun
{
    /// <summary>Runs scenarios with consecutive seeds.</summary>
    /// <param name="from">The first seed.</param>
    /// <param name="share">The fraction of the total duration for this scenario.</param>
    /// <param name="play">Runs the scenario for a seed.</param>
    internal static void Play(ulong from, double share, Action<ulong> play)
    {
        string minutes = Environment.GetEnvironmentVariable("GRAFT_MODEL_MINUTES") ?? "0";
        var time = TimeSpan.FromMinutes(share * double.Parse(minutes, CultureInfo.InvariantCulture));
        Assert.SkipWhen(time <= TimeSpan.Zero, "Runs under ./test --long, or for GRAFT_MODEL_MINUTES minutes.");
        long began = Stopwatch.GetTimestamp();
        ulong seed = from;
        for (; Stopwatch.GetElapsedTime(began) < time; seed++)
        {
            try
            {
                play(seed);
            }
            catch (Exception found)
            {
                throw new InvalidOperationException($"Seed {seed} has found something.", found);
            }
        }

        TestContext.Current.SendDiagnosticMessage("{0} stories", seed - from);
    }
}
