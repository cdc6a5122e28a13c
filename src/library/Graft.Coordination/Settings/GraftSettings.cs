using System.Runtime.CompilerServices;

namespace Graft.Coordination;

/// <summary>The replicated settings, stored in one map with lowercase keys.</summary>
internal sealed class GraftSettings(GraftCoordination coordination) : IGraftSettings
{
    private readonly MapStore _store = new(coordination, "$settings", new MapLimits(100_000, 64 << 20, Evicts: false));

    internal TimeProvider Time => coordination.Time;

    public ValueTask SetAsync(string key, string? value, CancellationToken cancellation = default) =>
        SetAsync(new Dictionary<string, string?>(StringComparer.Ordinal) { [key] = value }, cancellation);

    public async ValueTask SetAsync(
        IReadOnlyDictionary<string, string?> values,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(values);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(values.Count, MapWrite.ChangesMax, nameof(values));
        var write = new MapWrite();
        foreach ((string key, string? value) in values)
        {
            // Also store the key in the original case, because a dictionary that is bound to a configuration section
            // takes its keys from the section.
            FieldWriter content = new FieldWriter().Text(key).Flag(value is not null).Text(value ?? "");
            write.Set(NormalizeKey(key), content.Written.Span, default, null);
        }

        if (write.Count > 0)
        {
            await _store.WriteAsync(write, cancellation);
        }
    }

    public async ValueTask<bool> RemoveAsync(string key, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        var write = new MapWrite();
        write.Remove(NormalizeKey(key), null);
        return (await _store.WriteAsync(write, cancellation)).Found > 0;
    }

    /// <summary>Yields all values, initially and after every change.</summary>
    internal async IAsyncEnumerable<Dictionary<string, string?>> WatchAsync(
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        await foreach (IReadOnlyList<MapRecord> records in _store.WatchAllAsync(cancellation))
        {
            var values = new Dictionary<string, string?>(records.Count, StringComparer.OrdinalIgnoreCase);
            foreach (MapRecord record in records)
            {
                var reader = new FieldReader(record.Value.Span);
                (string key, bool hasValue, string value) = (reader.Text(), reader.Flag(), reader.Text());
                values[key] = hasValue ? value : null;
            }

            yield return values;
        }
    }

    private static string NormalizeKey(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        MapStore.CheckKey(key);
        return key.ToLowerInvariant();
    }
}
