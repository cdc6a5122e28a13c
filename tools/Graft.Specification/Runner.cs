using System.Collections.Concurrent;
using System.Text.Json;
using Xunit.Sdk;
using Xunit.v3;

namespace Graft.Specification;

/// <summary>Runs this program's test classes with xunit.</summary>
internal sealed class Runner : IMessageSink, ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    private readonly ConcurrentDictionary<string, object> _options = new(StringComparer.Ordinal);

    // A result refers to its test only by ID.
    private readonly Dictionary<string, ITestCase> _found = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _displayNames = new(StringComparer.Ordinal);
    private readonly Action<Result> _report;

    private Runner(Action<Result> report)
    {
        _report = report;
        TestContext.SetForInitialization(null, diagnosticMessages: false, internalDiagnosticMessages: false);
    }

    /// <summary>Runs the tests, with one class per processor in parallel.</summary>
    /// <param name="wants">Selects tests by class and method, such as <c>FindTests.Find_int_key</c>.</param>
    /// <param name="report">Receives the results, one at a time.</param>
    internal static async Task RunAsync(Func<string, bool> wants, Action<Result> report)
    {
        var runner = new Runner(report);
        await using var framework = new XunitTestFramework();
        await runner.SearchAsync(framework);
        await framework
            .GetExecutor(typeof(Runner).Assembly)
            .RunTestCases([.. runner._found.Values.Where(test => wants(Result.NameOf(test)))], runner, runner);
    }

    /// <summary>Returns the names of all tests, as class and method.</summary>
    internal static async Task<IReadOnlySet<string>> FindAsync()
    {
        var runner = new Runner(static _ => { });
        await using var framework = new XunitTestFramework();
        await runner.SearchAsync(framework);
        return runner._found.Values.Select(Result.NameOf).ToHashSet(StringComparer.Ordinal);
    }

    public TValue GetValue<TValue>(string name) =>
        _options.TryGetValue(name, out object value) ? (TValue)value : default;

    public void SetValue<TValue>(string name, TValue value) => _options[name] = value;

    public string ToJson() => JsonSerializer.Serialize(_options);

    public bool OnMessage(IMessageSinkMessage message)
    {
        lock (_found)
        {
            switch (message)
            {
                case ITestStarting starting:
                    _displayNames[starting.TestUniqueID] = starting.TestDisplayName;
                    break;
                case ITestPassed passed:
                    _report(ResultOf(passed, Outcome.Passed, ""));
                    break;
                case ITestSkipped skipped:
                    _report(ResultOf(skipped, Outcome.Skipped, skipped.Reason));
                    break;
                case ITestFailed failed:
                    _report(
                        ResultOf(failed, Outcome.Failed, ExceptionUtility.CombineMessages(failed)) with
                        {
                            Trace = ExceptionUtility.CombineStackTraces(failed),
                        }
                    );
                    break;
                case IErrorMetadata other:
                    // For example, a fixture that fails to dispose.
                    string text = ExceptionUtility.CombineMessages(other);
                    _report(new Result(message.GetType().Name, "", 0, Outcome.Failed, text));
                    break;
            }
        }

        return true;
    }

    private Result ResultOf(ITestResultMessage test, Outcome outcome, string message) =>
        new(_found[test.TestCaseUniqueID], _displayNames[test.TestUniqueID], test.ExecutionTime, outcome, message);

    private ValueTask SearchAsync(XunitTestFramework framework) =>
        framework
            .GetDiscoverer(typeof(Runner).Assembly)
            .Find(
                test =>
                {
                    lock (_found)
                    {
                        _found[test.UniqueID] = test;
                    }

                    return ValueTask.FromResult(true);
                },
                this
            );
}
