namespace Graft.Bench.Log;

/// <summary>The results of <c>./bench log</c>.</summary>
internal sealed record LogReport
{
    public required string Machine { get; init; }

    public required string Disk { get; init; }

    public string? Rival { get; init; }

    public List<LatencyRow> Latency { get; } = [];

    public List<ThroughputRow> Throughput { get; } = [];

    public RecoveryRow? Recovery { get; set; }

    public MemoryRow? Memory { get; set; }

    /// <summary>
    /// The latency of a single appender, as medians in microseconds. "Raw" is a bare write and fsync of the same number
    /// of bytes.
    /// </summary>
    internal sealed record LatencyRow(
        int Payload,
        int Entries,
        int BatchBytes,
        double Raw,
        double Own,
        double Ratio,
        double Wake,
        double Caller,
        double CallerLimit,
        double? Rival
    );

    /// <summary>
    /// The throughput of many appenders. The raw rates are for the same bytes per fsync while another core is busy, and
    /// for a single payload.
    /// </summary>
    internal sealed record ThroughputRow(
        int Appenders,
        int Payload,
        FleetRow Callbacks,
        FleetRow Tasks,
        FleetRow Ideal,
        double RawBesideBusyCore,
        double RawOfOnePayload
    );

    /// <summary>
    /// The results for one kind of appender. The raw rate is that of a bare loop with the same bytes per fsync, and the
    /// ratio is the median over the rounds.
    /// </summary>
    internal sealed record FleetRow(
        double EntriesPerSecond,
        double EntriesPerFlush,
        double BytesPerFlush,
        double FlushesPerSecond,
        double RawFlushesPerSecond,
        double Ratio,
        double ProcessorMicrosecondsPerEntry
    );

    internal sealed record RecoveryRow(
        long Bytes,
        long Entries,
        double Seconds,
        double GiBPerSecond,
        double CrcGiBPerSecond
    );

    internal sealed record MemoryRow(long Entries, long IndexBytes, double BytesPerEntry, double AllocatedPerEntry);
}
