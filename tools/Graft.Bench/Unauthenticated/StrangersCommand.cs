using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Graft.Bench.Http;

namespace Graft.Bench.Strangers;

/// <summary>
/// <c>./bench strangers</c>: measures how much unauthenticated clients slow down an authenticated one.
/// </summary>
internal static class StrangersCommand
{
    private const string Usage = """
        usage: ./bench strangers [PAIRS]

        Starts a node that requires authentication, and measures one user's write latency while 100 unauthenticated
        clients send slow headers, slow and oversized bodies, wrong passwords and garbage. Those clients alternate
        between idle and active phases of half a second, and PAIRS pairs of phases are compared (default: 50). The
        benchmark fails if the user gets an error.
        """;

    private const int Strangers = 100;
    private const string Password = "correct horse";
    private const string Insert = """["INSERT INTO t VALUES(1)"]""";

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Warming = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        int pairs = 50;
        if (
            args.Length > 1
            || (
                args.Length == 1
                && !int.TryParse(args.Span[0], NumberStyles.None, CultureInfo.InvariantCulture, out pairs)
            )
        )
        {
            await Console.Error.WriteLineAsync(Usage);
            return args.Span[0] is "--help" or "-h" ? BenchCommand.Success : BenchCommand.BadArguments;
        }

        string root = Directory.CreateTempSubdirectory("graft-strangers-").FullName;
        try
        {
            return await MeasureAsync(root, pairs);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task<int> MeasureAsync(string root, int pairs)
    {
        string secret = Path.Join(root, "secret");
        string password = Path.Join(root, "password");
        await File.WriteAllTextAsync(secret, Convert.ToHexString(RandomNumberGenerator.GetBytes(32)));
        await File.WriteAllTextAsync(password, Password);
        await using ServerChild node = Start(
            "start",
            "127.0.0.1:0",
            "--bootstrap",
            "--data",
            Path.Join(root, "data"),
            "--secret-file",
            secret,
            "--log-level",
            "error",
            "--json",
            "--tied"
        );
        using JsonDocument ready = JsonDocument.Parse(await node.ReadLineAsync(CancellationToken.None));
        string address = ready.RootElement.GetProperty("address").GetString()!;
        await using (
            ServerChild adding = Start(
                "user",
                "add",
                "ada",
                "read",
                "write",
                "--new-password-file",
                password,
                "-c",
                address,
                "--secret-file",
                secret,
                "--json"
            )
        )
        {
            await adding.ReadLineAsync(CancellationToken.None);
        }

        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"ada:{Password}"));
        var url = new Uri($"http://{address}/db/execute");
        using var user = new HttpCaller(url) { Login = $"Authorization: Basic {login}\r\n" };
        var pauses = new Pauses();
        using var over = new CancellationTokenSource();
        Stranger[] all =
        [
            .. Enumerable.Range(0, Strangers).Select(i => new Stranger(url.Port, i % Stranger.Kinds, pauses)),
        ];
        Task[] visiting = [.. all.Select(stranger => stranger.RunAsync(over.Token))];

        // Use a dedicated thread, so that the measurement doesn't queue behind this process's unauthenticated clients.
        Task<(List<double> Alone, List<double> Beside)> measuring = Task.Factory.StartNew(
            () => Measure(user, pauses, pairs),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        (List<double> alone, List<double> beside) = await measuring;
        await over.CancelAsync();
        await Task.WhenAll(visiting);
        double ratio = Median.Of(beside.Zip(alone, static (with, without) => with / without));
        Console.WriteLine(
            $"write latency: {Median.Of(alone):0.00} ms alone, {Median.Of(beside):0.00} ms with unauthenticated clients"
        );
        Console.WriteLine(
            $"{Strangers} unauthenticated clients connected {all.Sum(static stranger => stranger.Visits)} times"
        );
        Console.WriteLine($"latency change: {ratio - 1:+0 %;-0 %} (median of {pairs} pairs), no errors");
        return BenchCommand.Success;
    }

    // Returns the median latency of each phase, in milliseconds.
    private static (List<double> Alone, List<double> Beside) Measure(HttpCaller user, Pauses pauses, int pairs)
    {
        Write(user, """["CREATE TABLE t(a)"]""");
        WriteFor(user, Warming);
        List<double> alone = [];
        List<double> beside = [];
        for (int pair = 0; pair < pairs; pair++)
        {
            pauses.Begin();
            Thread.Sleep(Settling);
            alone.Add(WriteFor(user, Turn));
            pauses.End();
            Thread.Sleep(Settling);
            beside.Add(WriteFor(user, Turn));
        }

        return (alone, beside);
    }

    private static double WriteFor(HttpCaller user, TimeSpan time)
    {
        List<double> taken = [];
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < time)
        {
            long start = Stopwatch.GetTimestamp();
            Write(user, Insert);
            taken.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            Thread.Sleep(Pause);
        }

        return Median.Of(taken);
    }

    // Any error aborts the measurement.
    private static void Write(HttpCaller user, string statements)
    {
        user.Send(statements);
        while (!user.Receive()) { }
    }

    private static ServerChild Start(params string[] typed) =>
        ServerChild.Start("dotnet", [Path.Join(AppContext.BaseDirectory, "Graft.Cli.dll"), .. typed]);
}
