using System.Globalization;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Sends requests to the application through random machines and records the results.</summary>
/// <param name="name">The client's name in the application's tables.</param>
/// <param name="notes">The directory of the writers' records.</param>
/// <param name="proxies">The proxy address of each machine.</param>
/// <param name="random">The client's own random source.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class ProgramClient(string name, string notes, Uri[] proxies, SeededRandom random, Findings findings)
    : IDisposable
{
    private const int SizeMax = 3000;
    private const int ReadsPerThousand = 200;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(300);

    // Longer than an election plus an application start on a busy machine.
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(60) };
    private readonly WriterNotes _notes = new(WriterNotes.PathOf(notes, name));
    private long _confirmed;

    /// <summary>The number of successful requests.</summary>
    internal long Answered { get; private set; }

    public void Dispose() => _http.Dispose();

    internal async Task RunAsync(CancellationToken stop)
    {
        for (long number = 1; !stop.IsCancellationRequested; number++)
        {
            _notes.Add('b', number);
            string query = string.Create(
                CultureInfo.InvariantCulture,
                $"write?writer={name}&number={number}&size={random.Next(0, SizeMax)}"
            );
            (bool isDone, string answer) = await AskAsync(HttpMethod.Post, query);
            _notes.Add(isDone ? 'c' : 'f', number, isDone ? "" : answer);
            _confirmed = isDone ? number : _confirmed;
            await Task.Delay(isDone ? Pause : PauseAfterFailure, CancellationToken.None);
            if (random.Chance(ReadsPerThousand))
            {
                await ReadAsync();
            }
        }
    }

    private async Task ReadAsync()
    {
        (bool isDone, string answer) = await AskAsync(HttpMethod.Get, $"last?writer={name}");
        if (isDone && long.Parse(answer, CultureInfo.InvariantCulture) is var last && last < _confirmed)
        {
            findings.Add($"stale read: {name} read {last} as its last write after write {_confirmed} was acknowledged");
        }
    }

    private async Task<(bool IsDone, string Answer)> AskAsync(HttpMethod method, string query)
    {
        Uri proxy = proxies[random.Next(0, proxies.Length - 1)];
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(proxy, query));
            using HttpResponseMessage response = await _http.SendAsync(request);
            string answer = await response.Content.ReadAsStringAsync();
            Answered += response.IsSuccessStatusCode ? 1 : 0;
            return (
                response.IsSuccessStatusCode,
                $"{(int)response.StatusCode} {answer.ReplaceLineEndings(" ")}"[(response.IsSuccessStatusCode ? 4 : 0)..]
            );
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            return (false, $"{proxy.Host} {failure.Message.ReplaceLineEndings(" ")}");
        }
    }
}
