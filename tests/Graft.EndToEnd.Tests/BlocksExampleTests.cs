using System.Diagnostics;
using System.Globalization;
using System.Net;
using Graft.Consensus;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// The Blocks example keeps working while its processes are killed, paused and isolated. An external database checks
/// the fencing tokens. For a longer run, use <c>GRAFT_CHAOS_SECONDS=60 ./test --filter-class '*BlocksExampleTests'</c>.
/// </summary>
[Trait("Tier", "All")]
public sealed class BlocksExampleTests(ITestOutputHelper output) : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1.5);

    private readonly string _root = Directory.CreateTempSubdirectory("graft-blocks-").FullName;
    private readonly string[] _urls = [.. FindPorts().Select(static port => $"http://{port}")];
    private readonly string[] _nodes = [.. FindPorts()];
    private readonly ExampleProcess?[] _processes = new ExampleProcess?[3];
    private readonly List<Task> _output = [];

    // A paused process never responds, so the client times out and tries another machine.
    private readonly HttpClient _customer = new() { Timeout = TimeSpan.FromSeconds(5) };

    [Fact]
    public async Task Fencing_tokens_never_decrease_and_no_acknowledged_write_is_lost()
    {
        TimeSpan duration = Settings.ChaosDurationOr(12);
        var random = new SeededRandom(Settings.ChaosSeed);
        using CancellationTokenSource bound = HangLimit.Start(duration);
        for (int machine = 0; machine < 3; machine++)
        {
            await StartAsync(machine, bound.Token);
        }

        using var closed = new CancellationTokenSource();
        var orders = new Orders();
        var shelf = new BlocksShelf(_customer, _urls);
        Task[] customers =
        [
            .. Enumerable.Range(0, 4).Select(customer => BuyAsync(customer, orders, closed.Token, bound.Token)),
            shelf.FillAsync(closed.Token, bound.Token),
        ];
        long start = Stopwatch.GetTimestamp();
        for (int turn = 0; Stopwatch.GetElapsedTime(start) < duration; turn++)
        {
            await Task.Delay(random.Next(TimeSpan.FromMilliseconds(500), TimeSpan.FromMilliseconds(1500)), bound.Token);
            await HurtAsync(turn % 3, random.Next(0, 2), bound.Token);
        }

        await closed.CancelAsync();
        await Task.WhenAll(customers);
        Line[] lines = (await _customer.GetFromJsonAsync<Line[]>($"{_urls[0]}/books", bound.Token))!;
        long last = await _customer.GetFromJsonAsync<long>($"{_urls[1]}/tickets", bound.Token);

        int leaders = lines.Where(static line => line.Account == "oven").DistinctBy(static line => line.Fence).Count();
        output.WriteLine($"{orders.Tickets.Count} tickets, {orders.Cakes.Count} cakes, {orders.Refused} refused");
        output.WriteLine($"{lines.Length} lines in the books, {leaders} leaders");
        Assert.All(lines.GroupBy(static line => line.Account), CheckNumbers);
        Assert.Equal(orders.Tickets.Count, orders.Tickets.Distinct().Count());
        Assert.InRange(last, orders.Tickets.Max(), long.MaxValue);
        Assert.Empty(orders.Cakes.Except(lines.Select(static line => (line.Fence, line.Text))));
        Assert.True(orders.Tickets.Count > 10 && orders.Cakes.Count > 10, "Customers got next to nothing.");
        await shelf.CheckAsync(bound.Token);
        output.WriteLine($"{shelf}");
        CheckTill([.. lines.Where(static line => line.Account == "till").Select(static line => line.Text.Split(' '))]);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess? process in _processes)
        {
            await (process?.DisposeAsync() ?? default);
        }

        await Task.WhenAll(_output).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _customer.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private static IEnumerable<string> FindPorts() =>
        Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}");

    // Each fencing token belongs to one process, and tokens never decrease.
    private static void CheckNumbers(IGrouping<string, Line> account)
    {
        Assert.Equal(account.Select(static line => line.Fence).Order(), account.Select(static line => line.Fence));
        Assert.All(account.GroupBy(static line => line.Fence), static same =>
            Assert.Single(same.Select(static line => line.Process).Distinct())
        );
    }

    // Each line contains the due time, the number of runs missed before it, and whether it was a rerun.
    private static void CheckTill(string[][] lines)
    {
        DateTimeOffset? before = null;
        foreach (string[] line in lines)
        {
            DateTimeOffset due = DateTimeOffset.ParseExact(line[0], "O", CultureInfo.InvariantCulture);
            int missed = int.Parse(line[2], CultureInfo.InvariantCulture);
            bool isAgain = line is [.., "again"] && due == before;
            Assert.True(
                before is null || isAgain || due - before == TimeSpan.FromSeconds(missed + 1),
                $"{due:O} came after {before:O}, and {missed} were missed"
            );
            before = due;
        }

        Assert.NotNull(before);
    }

    private async Task HurtAsync(int kind, int machine, CancellationToken cancellation)
    {
        if (kind == 0)
        {
            await _processes[machine]!.KillAsync();
            await StartAsync(machine, cancellation);
            return;
        }

        // Pausing two processes isolates the third, which keeps working for as long as it believes it is allowed to.
        int[] paused = kind == 1 ? [machine] : [(machine + 1) % 3, (machine + 2) % 3];
        Array.ForEach(paused, each => _processes[each]!.Send(ProcessSignal.Stop));
        await Task.Delay(Pause, cancellation);
        Array.ForEach(paused, each => _processes[each]!.Send(ProcessSignal.Continue));
    }

    private async Task StartAsync(int machine, CancellationToken cancellation)
    {
        string[] join = machine == 0 ? ["--Graft:Found=true"] : ["--Graft:Join:0", _nodes[0]];
        var process = ExampleProcess.Start(
            "Blocks",
            [
                "--urls",
                _urls[machine],
                "--Graft:Listen",
                _nodes[machine],
                "--Books",
                Path.Join(_root, "books.db"),
                "--Graft:DataDirectory",
                Path.Join(_root, $"{machine}"),
                "--Logging:LogLevel:Microsoft",
                "Warning",
                "--Logging:LogLevel:Microsoft.Hosting.Lifetime",
                "Information",
                .. join,
            ]
        );
        _processes[machine] = process;
        await process.ReadAllAsync(["is listening on ", "Now listening on: "], cancellation);

        // Drain the output, or the process eventually blocks on a full pipe.
        _output.Add(process.AssertEndedAsync(137, CancellationToken.None));
    }

    private async Task BuyAsync(int customer, Orders orders, CancellationToken closed, CancellationToken cancellation)
    {
        for (int i = customer; !closed.IsCancellationRequested; i++)
        {
            try
            {
                string guest = $"{customer}-{i}";
                string path = customer % 2 == 0 ? "tickets" : $"cakes/7?guest={guest}";
                using HttpResponseMessage answer = await _customer.PostAsync(
                    new Uri($"{_urls[i % 3]}/{path}"),
                    null,
                    cancellation
                );
                Assert.NotEqual(HttpStatusCode.InternalServerError, answer.StatusCode);
                long? number = answer.IsSuccessStatusCode
                    ? await answer.Content.ReadFromJsonAsync<long>(cancellation)
                    : null;
                orders.Add(number, customer % 2 == 0 ? null : guest);
            }
            catch (Exception away)
                when (away is HttpRequestException or IOException
                    || (away is OperationCanceledException && !cancellation.IsCancellationRequested)
                )
            {
                orders.Add(null, null);
            }

            await Task.Delay(20, cancellation);
        }
    }

    private sealed record Line(string Account, long Fence, int Process, string Text);

    /// <summary>The results that customers received.</summary>
    private sealed class Orders
    {
        private readonly Lock _gate = new();

        internal List<long> Tickets { get; } = [];

        internal List<(long Fence, string Guest)> Cakes { get; } = [];

        internal int Refused { get; private set; }

        /// <param name="number">The ticket number or the cake's fencing token; null if the request failed.</param>
        /// <param name="guest">The guest who ordered the cake; null for a ticket.</param>
        internal void Add(long? number, string? guest)
        {
            lock (_gate)
            {
                if (number is not { } known)
                {
                    Refused++;
                }
                else if (guest is null)
                {
                    Tickets.Add(known);
                }
                else
                {
                    Cakes.Add((known, guest));
                }
            }
        }
    }
}
