using System.Collections.Concurrent;
using Xunit.Sdk;

namespace Graft.Specification;

/// <summary>Runs this program's test classes with xunit 2, which Entity Framework's tests require.</summary>
internal sealed class Runner : IMessageSink, ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    private static readonly IAssemblyInfo Assembly = Reflector.Wrap(typeof(Runner).Assembly);

    private readonly ConcurrentDictionary<string, object> _options = new(StringComparer.Ordinal);
    private readonly List<IXunitTestCase> _found = [];
    private readonly TaskCompletionSource _searched = new();
    private readonly Action<Result> _report;

    private Runner(Action<Result> report) => _report = report;

    /// <summary>Runs the tests, with one class per processor in parallel.</summary>
    /// <param name="wants">Selects tests by class and method, such as <c>FindTests.Find_int_key</c>.</param>
    /// <param name="report">Receives the results, one at a time.</param>
    internal static async Task RunAsync(Func<string, bool> wants, Action<Result> report)
    {
        var runner = new Runner(report);
        await runner.SearchAsync();
        using var tests = new XunitTestAssemblyRunner(
            new TestAssembly(Assembly),
            runner._found.Where(test => wants(Result.NameOf(test))),
            runner,
            runner,
            runner
        );
        await tests.RunAsync();
    }

    /// <summary>Returns the names of all tests, as class and method.</summary>
    internal static async Task<IReadOnlySet<string>> FindAsync()
    {
        var runner = new Runner(static _ => { });
        await runner.SearchAsync();
        return runner._found.Select(Result.NameOf).ToHashSet(StringComparer.Ordinal);
    }

    public TValue GetValue<TValue>(string name) =>
        _options.TryGetValue(name, out object value) ? (TValue)value : default;

    public void SetValue<TValue>(string name, TValue value) => _options[name] = value;

    public bool OnMessage(IMessageSinkMessage message)
    {
        lock (_found)
        {
            switch (message)
            {
                case ITestCaseDiscoveryMessage found:
                    _found.Add((IXunitTestCase)found.TestCase);
                    break;
                case IDiscoveryCompleteMessage:
                    _searched.TrySetResult();
                    break;
                case ITestPassed passed:
                    _report(new Result(passed, Outcome.Passed, ""));
                    break;
                case ITestSkipped skipped:
                    _report(new Result(skipped, Outcome.Skipped, skipped.Reason));
                    break;
                case ITestFailed failed:
                    _report(
                        new Result(failed, Outcome.Failed, ExceptionUtility.CombineMessages(failed))
                        {
                            Trace = ExceptionUtility.CombineStackTraces(failed),
                        }
                    );
                    break;
                case IFailureInformation other:
                    // For example, a fixture that fails to dispose.
                    string text = ExceptionUtility.CombineMessages(other);
                    _report(new Result(message.GetType().Name, "", 0, Outcome.Failed, text));
                    break;
            }
        }

        return true;
    }

    private async Task SearchAsync()
    {
        using var framework = new XunitTestFramework(this);
        using ITestFrameworkDiscoverer discoverer = framework.GetDiscoverer(Assembly);
        discoverer.Find(includeSourceInformation: false, this, this);
        await _searched.Task;
    }
}
