using System.Globalization;
using System.Reflection;

namespace Graft.Data.Tests;

/// <summary>The client of <see cref="BlockedPoolTests"/>. Prints each step before it begins.</summary>
internal static class BlockedPoolProcess
{
    internal const string StopLeader = "stop the leader";
    internal const string Done = "done";

    private static readonly Type[] TestClasses =
    [
        typeof(AtomicTests),
        typeof(CancellationTests),
        typeof(CommandTests),
        typeof(ConnectionMemoryTests),
        typeof(ConnectionTests),
        typeof(DapperTests),
        typeof(DataTableTests),
        typeof(EmptyTextTests),
        typeof(GetterTests),
        typeof(PagedResultTests),
        typeof(ParameterTests),
        typeof(ProviderFeatureTests),
        typeof(SchemaTests),
        typeof(TransactionEndTests),
        typeof(TransactionScopeTests),
        typeof(VectorTests),
    ];

    internal static void Run(string[] arguments)
    {
        var server = new SharedServer { ConnectionString = arguments[0] };
        using var mixed = new GraftConnection($"{server.ConnectionString};Pooling=False");
#pragma warning disable VSTHRD002 // The pool is still free.
        mixed.OpenAsync(CancellationToken.None).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
        BlockPool();

        Console.WriteLine("use and close a connection that was opened asynchronously");
        Assert.Equal(1L, mixed.Ask("SELECT 1"));
        mixed.Close();
        FailOver(arguments[1]);
        foreach (Type type in TestClasses)
        {
            RunSynchronousTests(Activator.CreateInstance(type, server)!);
        }

        GraftConnection.ClearAllPools();
        Console.WriteLine(Done);
    }

    private static void BlockPool()
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        using var blocked = new ManualResetEventSlim();
        Thread main = Thread.CurrentThread;
        ThreadPool.QueueUserWorkItem(_ =>
        {
            blocked.Set();
            main.Join();
        });
        blocked.Wait(CancellationToken.None);
    }

    private static void FailOver(string connectionString)
    {
        Console.WriteLine("log in");
        using var stranger = new GraftConnection($"{connectionString};Username=stranger");
        Assert.Equal(23, Assert.Throws<GraftSqlException>(stranger.Open).SqliteErrorCode);
        using var connection = new GraftConnection(connectionString);
        connection.Open();
        connection.Run("CREATE TABLE t(n)");
        connection.Run("INSERT INTO t VALUES (1)");

        Console.WriteLine(StopLeader);
        Console.ReadLine();
        connection.Run("INSERT INTO t VALUES (2)");
        Assert.Equal(3L, connection.Ask("SELECT sum(n) FROM t"));
    }

    private static void RunSynchronousTests(object tests)
    {
        foreach (MethodInfo test in tests.GetType().GetMethods().Where(static each => each.ReturnType == typeof(void)))
        {
            IEnumerable<object?[]> rows =
                test.GetParameters().Length == 0
                    ?
                    [
                        [],
                    ]
                    : test.GetCustomAttributes<InlineDataAttribute>().Select(static row => row.Data);
            foreach (object?[] row in rows)
            {
                Console.WriteLine(test.Name);
                tests
                    .GetType()
                    .InvokeMember(test.Name, BindingFlags.InvokeMethod, null, tests, row, CultureInfo.InvariantCulture);
            }
        }
    }
}
