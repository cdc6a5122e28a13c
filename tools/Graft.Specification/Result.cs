using Xunit.Sdk;

namespace Graft.Specification;

internal enum Outcome
{
    Passed,
    Skipped,
    Failed,
}

/// <summary>The result of one test case.</summary>
/// <param name="Test">The class and method, such as <c>FindTests.Find_int_key</c>.</param>
/// <param name="Arguments">The method's arguments, as xunit displays them.</param>
/// <param name="Seconds">The duration.</param>
/// <param name="Outcome">The outcome.</param>
/// <param name="Message">The failure message or skip reason.</param>
internal sealed record Result(string Test, string Arguments, decimal Seconds, Outcome Outcome, string Message)
{
    internal Result(ITestCase testCase, string displayName, decimal seconds, Outcome outcome, string message)
        : this(NameOf(testCase), ArgumentsOf(displayName), seconds, outcome, message) { }

    /// <summary>The stack trace of a failure.</summary>
    internal string Trace { get; init; }

    internal static string NameOf(ITestCase test) => $"{test.TestClassName.Split('.', '+')[^1]}.{test.TestMethodName}";

    private static string ArgumentsOf(string name) => name.IndexOf('(') is > 0 and int start ? name[start..] : "";
}
