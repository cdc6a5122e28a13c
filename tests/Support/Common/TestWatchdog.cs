using System.Diagnostics;
using System.Globalization;
using Microsoft.Testing.Platform.Builder;
using Microsoft.Testing.Platform.Extensions;
using Microsoft.Testing.Platform.Extensions.Messages;

namespace Graft.Testing;

/// <summary>Ends the test process if a test exceeds its deadline, and records each test's start and result.</summary>
/// <remarks>
/// <see cref="HangLimit"/> only cancels waits. An endless loop ignores that, and .NET can't abort a thread. The records
/// go to the file that <c>GRAFT_TEST_RESULTS</c> names as they occur, so that <c>./test</c> can name the running tests
/// however the process ends.
/// </remarks>
internal sealed class TestWatchdog : IDataConsumer
{
    private const string Variable = "GRAFT_TEST_RESULTS";

    // Later than the hang limit, because a test that fails by itself reports what it was waiting for.
    private static readonly TimeSpan Deadline = HangLimit.Duration * 1.6;

    private readonly Lock _lock = new();
    private readonly string? _results = Environment.GetEnvironmentVariable(Variable);

    // Oldest first.
    private readonly List<(TestNode Test, long Started)> _running = [];
    private long _lastEvent = Stopwatch.GetTimestamp();

    public Type[] DataTypesConsumed => [typeof(TestNodeUpdateMessage)];

    public string Uid => nameof(TestWatchdog);

    public string Version => "1.0.0";

    public string DisplayName => Uid;

    public string Description => "Enforces the deadline of each test.";

    public Task<bool> IsEnabledAsync() => Task.FromResult(true);

    public Task ConsumeAsync(IDataProducer dataProducer, IData value, CancellationToken cancellationToken)
    {
        Track(((TestNodeUpdateMessage)value).TestNode);
        return Task.CompletedTask;
    }

    /// <summary>Called by the generated entry point (<c>tests/Directory.Build.props</c>).</summary>
    internal static void AddExtensions(ITestApplicationBuilder builder, string[] _)
    {
        var watchdog = new TestWatchdog();

        // Some tests start other test programs.
        Environment.SetEnvironmentVariable(Variable, null);
        builder.TestHost.AddDataConsumer(_ => watchdog);

        // A timer wouldn't fire if the tests blocked the thread pool.
        new Thread(watchdog.Watch) { IsBackground = true, Name = nameof(TestWatchdog) }.Start();
    }

    private void Track(TestNode test)
    {
        TestNodeStateProperty? state = test.Properties.SingleOrDefault<TestNodeStateProperty>();
        lock (_lock)
        {
            _lastEvent = Stopwatch.GetTimestamp();
            if (state is InProgressTestNodeStateProperty)
            {
                _running.Add((test, _lastEvent));
                Record("started", test.DisplayName, _lastEvent);
            }
            else if (_running.FindIndex(each => each.Test.Uid == test.Uid) is >= 0 and int index)
            {
                string result = state switch
                {
                    PassedTestNodeStateProperty => "passed",
                    SkippedTestNodeStateProperty => "skipped",
                    _ => "failed",
                };
                Record(result, _running[index].Test.DisplayName, _running[index].Started);
                _running.RemoveAt(index);
            }
        }
    }

    private void Watch()
    {
        while (true)
        {
            Thread.Sleep(Deadline / 100);
            lock (_lock)
            {
                (string name, long started) = _running is [var oldest, ..]
                    ? (oldest.Test.DisplayName, oldest.Started)
                    : ("a fixture, or other code outside the tests", _lastEvent);
                if (Stopwatch.GetElapsedTime(started) > Deadline && !Debugger.IsAttached)
                {
                    Record("failed", name, started);
                    Console.Error.WriteLine(
                        $"failed {name}\n  It exceeded its deadline of {Deadline}, so the test process was ended."
                    );

                    // Environment.Exit would wait for exit handlers, which can hang too.
                    using var process = Process.GetCurrentProcess();
                    process.Kill();
                }
            }
        }
    }

    private void Record(string state, string name, long started)
    {
        if (_results is not null)
        {
            long milliseconds = (long)Stopwatch.GetElapsedTime(started).TotalMilliseconds;
            string printable = string.Concat(
                name.Select(static c => char.IsControl(c) || char.IsSurrogate(c) ? '?' : c)
            );
            File.AppendAllText(
                _results,
                string.Create(CultureInfo.InvariantCulture, $"{state}\t{milliseconds}\t{printable}\n")
            );
        }
    }
}
