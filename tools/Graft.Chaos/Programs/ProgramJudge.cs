using System.Diagnostics;
using System.Text.Json;

namespace Graft.Chaos;

/// <summary>Compares the contents of the application's database with the results that its writers received.</summary>
/// <param name="notes">The directory of the writers' records.</param>
/// <param name="proxies">The proxy address of each machine.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class ProgramJudge(string notes, Uri[] proxies, Findings findings) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(6);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(2) };

    public void Dispose() => _http.Dispose();

    /// <summary>Waits until the application responds, then checks its data.</summary>
    /// <param name="when">Describes the phase of the run, for violation messages.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>A digest of all rows; null if the application didn't respond.</returns>
    internal async Task<string?> JudgeAsync(string when, CancellationToken cancellation)
    {
        IReadOnlyList<WriterNotes> before = WriterNotes.ReadAll(notes);
        if (await AskAsync(cancellation) is not { } answer)
        {
            if (!cancellation.IsCancellationRequested)
            {
                findings.Add($"{when}: the application didn't respond within {Patience.TotalMinutes} minutes");
            }

            return null;
        }

        using (answer)
        {
            foreach (JsonElement wrong in answer.RootElement.GetProperty("wrong").EnumerateArray())
            {
                findings.Add($"{when}: {wrong.GetString()}");
            }

            IReadOnlyList<WriterNotes> after = WriterNotes.ReadAll(notes);
            JsonElement writers = answer.RootElement.GetProperty("writers");
            foreach (WriterNotes writer in before)
            {
                HashSet<long> present = [.. ReadNumbers(writers, writer.Writer)];
                ReportWrites(
                    when,
                    writer,
                    "was acknowledged but is missing",
                    writer.Confirmed.Where(each => !present.Contains(each))
                );
                HashSet<long> begun = after.Single(each => each.Writer == writer.Writer).Begun;
                ReportWrites(
                    when,
                    writer,
                    "is present but was never sent",
                    present.Where(each => !begun.Contains(each))
                );
            }

            return answer.RootElement.GetProperty("digest").GetString();
        }
    }

    private static IEnumerable<long> ReadNumbers(JsonElement writers, string writer)
    {
        if (!writers.TryGetProperty(writer, out JsonElement runs))
        {
            yield break;
        }

        foreach (JsonElement run in runs.EnumerateArray())
        {
            for (long number = run[0].GetInt64(); number <= run[1].GetInt64(); number++)
            {
                yield return number;
            }
        }
    }

    private void ReportWrites(string when, WriterNotes writer, string what, IEnumerable<long> numbers)
    {
        long[] all = [.. numbers.Order()];
        if (all.Length > 0)
        {
            findings.Add($"{when}: write {all[0]} of {writer.Writer} {what} (and {all.Length - 1} more)");
        }
    }

    private async Task<JsonDocument?> AskAsync(CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        for (int place = 0; Stopwatch.GetElapsedTime(start) < Patience; place = (place + 1) % proxies.Length)
        {
            try
            {
                using HttpResponseMessage response = await _http.GetAsync(
                    new Uri(proxies[place], "judge"),
                    cancellation
                );
                string text = await response.Content.ReadAsStringAsync(cancellation);
                if (response.IsSuccessStatusCode)
                {
                    return JsonDocument.Parse(text);
                }
            }
            catch (HttpRequestException)
            {
                // The machine isn't up yet, or the application has exited.
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The request timed out.
            }
            catch (OperationCanceledException)
            {
                return null;
            }

            await Task.Delay(200, CancellationToken.None);
        }

        return null;
    }
}
