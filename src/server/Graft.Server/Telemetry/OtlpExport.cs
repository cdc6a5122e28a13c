using Graft.Consensus;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Graft.Server;

/// <summary>
/// Exports metrics and traces to a collector by OTLP, over HTTP by default. They are listed in
/// docs/reference/metrics.md.
/// </summary>
/// <remarks>
/// Telemetry is per process: with several nodes in one process, each exporter sends the data of all nodes,
/// distinguished by the <c>graft.node</c> tag. OpenTelemetry's environment variables for the protocol, the interval,
/// the resource and each signal's endpoint take precedence over the settings here (see "Environment Variable
/// Specification" in the OpenTelemetry specification).
/// </remarks>
internal sealed class OtlpExport
{
    // The name of both the meter and the activity source.
    private const string Name = "graft";

    private const string Protocol = "OTEL_EXPORTER_OTLP_PROTOCOL";
    private const string Interval = "OTEL_METRIC_EXPORT_INTERVAL";

    // Collecting the final metrics takes only milliseconds.
    private static readonly TimeSpan CollectTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time;
    private readonly MeterProvider _meters;
    private readonly TracerProvider _traces;
    private Task _ending = Task.CompletedTask;
    private Task _sendDeadline = Task.CompletedTask;

    /// <param name="collector">The collector's base URL, such as <c>http://localhost:4318</c>.</param>
    /// <param name="interval">
    /// The metric export interval. If null, the environment variable applies, or else one minute.
    /// </param>
    /// <param name="node">The exporting node.</param>
    /// <param name="time">The clock for shutdown timeouts.</param>
    /// <param name="log">Receives a log message when the collector is unreachable.</param>
    internal OtlpExport(Uri collector, TimeSpan? interval, NodeId node, TimeProvider time, Action<string> log)
    {
        _time = time;
        var watch = new CollectorWatch(collector, log);
        _meters = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(Describe)
            .AddMeter(Name, RequestTelemetry.MeterName)
            .AddOtlpExporter(
                (exporter, reader) =>
                {
                    Direct(exporter, "metrics");
                    if (interval is { } pause)
                    {
                        reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = (int)
                            pause.TotalMilliseconds;
                    }
                }
            )
            .Build();
        _traces = Sdk.CreateTracerProviderBuilder()
            .ConfigureResource(Describe)
            .AddSource(Name)
            .AddOtlpExporter(exporter => Direct(exporter, "traces"))
            .Build();

        // The detector comes last, so OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence.
        void Describe(ResourceBuilder resource) =>
            resource.AddService(Name, serviceInstanceId: node.ToString()).AddEnvironmentVariableDetector();

        void Direct(OtlpExporterOptions exporter, string signal)
        {
            string? own = Environment.GetEnvironmentVariable(EndpointOf(signal));
            exporter.Protocol = IsGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
            exporter.Endpoint =
                !string.IsNullOrEmpty(own) ? new Uri(own)
                : IsGrpc ? collector
                : new Uri($"{collector.AbsoluteUri.TrimEnd('/')}/v1/{signal}");
            exporter.HttpClientFactory = () =>
                new HttpClient(watch.NewHandler())
                {
                    Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds),
                };
        }
    }

    /// <summary>Whether an environment variable sets the metric export interval.</summary>
    internal static bool HasInterval => !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Interval));

    /// <summary>Returns an error message for an invalid environment variable, or null if all are valid.</summary>
    internal static string? FindError() =>
        Environment.GetEnvironmentVariable(Protocol) is { Length: > 0 } protocol
        && protocol is not ("grpc" or "http/protobuf")
            ? $"{Protocol} ('{protocol}') must be http/protobuf or grpc."
        : HasNoAddress("metrics") || HasNoAddress("traces")
            ? $"{EndpointOf("metrics")} and {EndpointOf("traces")} must be HTTP or HTTPS URLs, such as "
                + "http://localhost:4318/v1/metrics."
        : null;

    private static string EndpointOf(string signal) => $"OTEL_EXPORTER_OTLP_{signal.ToUpperInvariant()}_ENDPOINT";

    private static bool HasNoAddress(string signal) =>
        Environment.GetEnvironmentVariable(EndpointOf(signal)) is { Length: > 0 } text
        && !(Uri.TryCreate(text, UriKind.Absolute, out Uri? address) && address.Scheme is "http" or "https");

    private static bool IsGrpc => Environment.GetEnvironmentVariable(Protocol) == "grpc";

    /// <summary>
    /// Starts the final export. Completes once the metrics have been collected, after which the node may stop.
    /// </summary>
    /// <remarks>Waiting for an unresponsive collector would take seconds and delay the leadership transfer.</remarks>
    internal async Task BeginEndAsync()
    {
        _ending = Task.WhenAll(
            Task.Run(_meters.Dispose, CancellationToken.None),
            Task.Run(_traces.Dispose, CancellationToken.None)
        );
        _sendDeadline = Task.Delay(SendTimeout, _time, CancellationToken.None);
        await Task.WhenAny(_ending, Task.Delay(CollectTimeout, _time, CancellationToken.None));
    }

    /// <summary>Waits for the final export, for at most one second after <see cref="BeginEndAsync"/>.</summary>
    internal async Task EndAsync()
    {
        if (await Task.WhenAny(_ending, _sendDeadline) == _ending)
        {
            await _ending;
        }
    }
}
