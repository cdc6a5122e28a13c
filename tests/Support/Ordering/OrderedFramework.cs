using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(Graft.Testing.OrderedFramework))]

namespace Graft.Testing;

/// <summary>Makes parallel test collections start in the order that the assembly's orderer returns.</summary>
/// <remarks>
/// xUnit starts each collection with <c>Task.Run</c>. A pool thread runs the tasks that it has queued itself in reverse
/// order, so this class runs xUnit on another thread, whose tasks go to the pool's first-in, first-out queue.
/// </remarks>
internal sealed class OrderedFramework : XunitTestFramework
{
    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        new Executor(new XunitTestAssembly(assembly, configFilePath: null, assemblyName: null));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override async ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases,
            IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions,
            CancellationToken cancellationToken
        ) =>
            await await Task.Factory.StartNew(
                () => base.RunTestCases(testCases, executionMessageSink, executionOptions, cancellationToken).AsTask(),
                cancellationToken,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
    }
}
