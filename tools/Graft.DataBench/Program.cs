using Graft.DataBench;
using Graft.DataBench.Comparison;

return args is ["postgres", .. var options]
    ? await ComparisonCommand.RunAsync(options)
    : await DataCommand.RunAsync(args);
