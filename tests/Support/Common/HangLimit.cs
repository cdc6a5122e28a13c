using System.Globalization;

namespace Graft.Testing;

/// <summary>The one wall-clock limit of the test suite. It only turns a hang into a failure with diagnostics.</summary>
/// <remarks>
/// The limit is far above what any test needs, so a passing test never depends on it. <see cref="TestWatchdog"/> ends
/// a test that ignores the limit.
/// <c>GRAFT_TEST_TIMEOUT_MINUTES</c> changes it: lower it to debug a hang, or raise it for a long soak.
/// </remarks>
internal static class HangLimit
{
    /// <summary>How long a test, or any single wait in it, may take.</summary>
    internal static TimeSpan Duration { get; } =
        TimeSpan.FromMinutes(
            double.Parse(
                Environment.GetEnvironmentVariable("GRAFT_TEST_TIMEOUT_MINUTES") ?? "5",
                CultureInfo.InvariantCulture
            )
        );

    /// <summary>The limit as a value for <c>graft --timeout</c>.</summary>
    internal static string Argument => string.Create(CultureInfo.InvariantCulture, $"{Duration.TotalSeconds:0}s");

    /// <summary>Creates a source that is canceled at the limit, or when the test run is canceled.</summary>
    /// <param name="workload">How long the test runs by design, such as the duration of a soak. It is added.</param>
    internal static CancellationTokenSource Start(TimeSpan workload = default)
    {
        var source = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        source.CancelAfter(Duration + workload);
        return source;
    }
}
