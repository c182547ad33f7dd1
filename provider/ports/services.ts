/** The way to services inside the cluster, whose names resolve nowhere else. */
export interface ServiceWay {
  /**
   * What a service answers to a GET of an address such as `http://prometheus.monitoring.svc:9090/`, asked through the
   * API server; undefined for any other address. Throws PortError where it is refused or has no success.
   */
  askService(address: string): Promise<string | undefined>;
}
